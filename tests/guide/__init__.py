"""The configuration of the OpenStack High Availability Guide of 2014 (commit 8fa1d49566), as files.

``etc`` and ``root`` form one node; ``root`` has the commands that the HA Guide tells the reader to type.
``LINES`` maps their lines to lines of the HA Guide. The headings ``[DEFAULT]`` and ``[keystone_authtoken]``
are added, ``<Virtual IP>`` is 10.0.0.100, and an ellipsis is a comment. Prompts and callouts are omitted,
except for callouts that end lines of crm shell text.

``ERRATA`` lists each mistake with the rule that finds it and its lines; 0 means a missing setting.
``NOT_FOUND`` lists the mistakes that no rule finds, with the reason.
"""
