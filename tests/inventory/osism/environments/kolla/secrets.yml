database_password: not-for-the-output
