"""All code that runs on nodes, in a folder for each layer. ``lib`` has what several of them share.

It imports nothing else of Fournines, and the standard library unless a file says otherwise.
``blueprint/scripts.py`` takes it to the nodes.
"""
