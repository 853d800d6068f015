"""The implementations of ``connection.Location``, and the choice between them."""
