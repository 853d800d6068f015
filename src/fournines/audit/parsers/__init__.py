"""The formats that only the audit reads. They follow the conventions of ``fournines.formats``."""
