# Hides bcrypt from ceph-mgr. Every module imports it, and PyO3 refuses to load it in a
# subinterpreter. Only the dashboard would use it.
