"""What Keystone needs for logins through a company's directory or identity provider."""
