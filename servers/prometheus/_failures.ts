/** Counts of failures under Prometheus' names. All are there from the start, since `increase()` misses a first value. */
export class Failures {
  readonly counts = {
    template_text_expansion_failures_total: 0,
    target_scrapes_exceeded_sample_limit_total: 0,
    target_scrapes_sample_duplicate_timestamp_total: 0,
    tsdb_checkpoint_creations_failed_total: 0,
    tsdb_checkpoint_deletions_failed_total: 0,
    tsdb_compactions_failed_total: 0,
    tsdb_head_truncations_failed_total: 0,
    tsdb_reloads_failures_total: 0,
    tsdb_wal_corruptions_total: 0,
    tsdb_wal_truncations_failed_total: 0,
  };

  /** Runs a step of the storage, and counts it if it fails. */
  async watch(name: string, step: () => unknown): Promise<void> {
    try {
      await step();
    } catch (error) {
      this.counts[`tsdb_${name}_total` as keyof Failures["counts"]]++;
      throw error;
    }
  }
}
