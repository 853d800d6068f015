"""Configuration file formats: one module each, with frozen documents, ``emit`` and ``parse``. No I/O.

``parse(emit(document)) == document`` for every document that ``emit`` accepts. A value that a format cannot
carry raises ``errors.Unwritable``, so no value can inject a second setting. ``parse`` also reads hand-written
files, and raises ``errors.Unparsable`` for invalid text. If the caller passes a ``complain`` function,
``parse`` reports each problem to it and continues. Parsed items record their line number, which does not
affect equality.
"""
