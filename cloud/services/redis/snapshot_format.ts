/** Chooses the format of the `dump.rdb` that a container has, so that the image's own server can read it. */
import { convertRdb, exceedsRdbVersion, rdbVersionOf } from "../../../servers/redis/internal.ts";

/** That of Redis 2.6 to 3.0. */
const OLDEST_FORMAT = 6;

/**
 * Returns a snapshot in the format of the file that it replaces, since a tag such as `latest` does not say which
 * version its user has pulled. If that cannot hold the data, it takes the image's format. Returns undefined if
 * neither can.
 *
 * @param imageFormat The newest format that the image reads, if that is older than the server's.
 */
export function inReadableFormat(
  snapshot: Uint8Array,
  replaced: Uint8Array | undefined,
  imageFormat = Infinity,
): Uint8Array | undefined {
  const ownFormat = rdbVersionOf(snapshot)!;
  const newest = Math.min(ownFormat, imageFormat);
  const earlier = Math.max((replaced && rdbVersionOf(replaced)) ?? newest, OLDEST_FORMAT);
  const inFormat = (format: number) =>
    format === ownFormat && !exceedsRdbVersion(snapshot) ? snapshot : convertRdb(snapshot, format);
  return (earlier < newest ? inFormat(earlier) : undefined) ?? inFormat(newest);
}
