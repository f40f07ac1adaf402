from moorings_labs.explore import eventually


@eventually
def one_bookkeeper_leads_at_a_time(lab):
    ledger = lab.exec("app=db", "psql", "-Atc", "select term from ledger order by position", timeout=10).stdout
    terms = [int(term) for term in ledger.split()]
    assert terms == sorted(terms), "a leader has written after its successor"
