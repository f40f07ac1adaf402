"""A scheduling `profile` has the enabled plugins, their weights and `scoring_strategies`. `built_in_profiles` has the defaults."""
