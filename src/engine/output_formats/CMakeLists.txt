# Records as the text that consume prints: -F, -J and the views for a terminal.
spool_extend(spool_consume HOT *.cc)
