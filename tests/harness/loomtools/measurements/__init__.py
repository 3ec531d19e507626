"""What tools/measure runs, and how it turns the results into the tables of the manual."""
