"""Plans which pods have to leave for one that fits nowhere, as upstream's plugin DefaultPreemption does."""
