# The notice on every page of a demonstration. It must fit one line on a phone.
notice = Demonstration: not for real customers
