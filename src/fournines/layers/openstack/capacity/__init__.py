"""What is used and free, from the services' databases. Placement's API needs a request per compute."""
