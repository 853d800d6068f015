"""What the programs of a cloud need of each other, as one table, and the general checks of that table.

    settings   the options of every program in one form, and how a row of the table finds them
    rows       the kinds of rows
    table      the rows
    machines   which machine has which address, and what listens there
    checks     the findings of all rows, by rule
"""
