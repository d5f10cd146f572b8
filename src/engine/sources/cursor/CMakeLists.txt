# A command as a source, which is run again from a saved cursor or page.
spool_extend(spool_engine HOT cursor.cc)
