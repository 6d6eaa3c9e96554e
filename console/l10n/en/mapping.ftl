# Mapping a file's columns and values.
columns = Columns
column = Column
column-numbered = Column { $n }
first-values = First values
used-as = Used as
use-of = Use of { $column }
not-used = Not used
detect = Detect
unknown-values = What do these values of “{ $column }” mean?
value = Value
meaning = Meaning
meaning-of = Meaning of { $value }
choose = Choose…
use-meanings = Use these meanings
