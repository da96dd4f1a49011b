/** The latency histograms of a member's disk and peers, with etcd's names and buckets. */
import { Histogram, type MetricSnapshot } from "../../web/telemetry/mod.ts";
import type { Disk, DiskFile, MemberId } from "../../raft/internal.ts";

const doubling = (firstSeconds: number, count: number): Histogram =>
  new Histogram(Array.from({ length: count }, (_, i) => firstSeconds * 2 ** i));

function timeSyncs(file: DiskFile, histogram: Histogram): DiskFile {
  return {
    write: (bytes, position) => file.write(bytes, position),
    truncate: (size) => file.truncate(size),
    sync(done) {
      const observe = histogram.startTimer();
      file.sync((error) => {
        observe();
        done(error);
      });
    },
    close: () => file.close(),
  };
}

export class Latencies {
  readonly backendCommits: Histogram = doubling(0.001, 14);
  readonly #walSyncs = doubling(0.001, 14);
  readonly #snapshotSyncs = doubling(0.001, 14);
  readonly #roundTrips = new Map<MemberId, Histogram>();

  roundTripTo(id: MemberId): Histogram {
    if (!this.#roundTrips.has(id)) this.#roundTrips.set(id, doubling(0.0001, 16));
    return this.#roundTrips.get(id)!;
  }

  /** Wraps a disk, so that the syncs of the log and of snapshots are counted. */
  measure(disk: Disk): Disk {
    const timed = (path: string, file: DiskFile) => {
      const folder = /\/(wal|snap)\/[^/]+$/.exec(path)?.[1];
      if (folder === undefined) return file;
      return timeSyncs(file, folder === "wal" ? this.#walSyncs : this.#snapshotSyncs);
    };
    return {
      create: (path) => timed(path, disk.create(path)),
      open: (path) => timed(path, disk.open(path)),
      makeDirectory: (path) => disk.makeDirectory(path),
      list: (path) => disk.list(path),
      read: (path) => disk.read(path),
      rename: (from, to) => disk.rename(from, to),
      remove: (path) => disk.remove(path),
      syncDirectory: (path, done) => disk.syncDirectory(path, done),
      lock: (path) => disk.lock(path),
      idle: async () => await disk.idle?.(),
    };
  }

  /** The histograms, without the round trips to former members. */
  snapshots(members: ReadonlyMap<MemberId, unknown>): MetricSnapshot[] {
    const single = (name: string, help: string, histogram: Histogram): MetricSnapshot => (
      { name, help, type: "histogram", points: [{ ...histogram.snapshot(), labels: {} }] }
    );
    return [
      single("etcd_disk_wal_fsync_duration_seconds", "Syncs of the log.", this.#walSyncs),
      single("etcd_disk_backend_commit_duration_seconds", "Database writes.", this.backendCommits),
      single("etcd_snap_fsync_duration_seconds", "Syncs of snapshots.", this.#snapshotSyncs),
      {
        name: "etcd_network_peer_round_trip_time_seconds",
        help: "Round trips to other members.",
        type: "histogram",
        points: [...this.#roundTrips].filter(([id]) => members.has(id))
          .map(([id, one]) => ({ ...one.snapshot(), labels: { To: id.toString(16) } })),
      },
    ];
  }
}
