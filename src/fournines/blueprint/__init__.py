"""The types that layers, the engine and nodes share: files, requests, probes, predicates, steps, services.

Layers build these values, the engine plans and runs them, and nodes answer the requests. No I/O.
"""
