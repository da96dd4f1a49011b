/** Named states of a service's data: what the command and the console ask of the service. */
import type { TableChange } from "../../servers/postgres/table_change.ts";
import type { Service, ServiceContext } from "./service.ts";

export type SnapshotScope = NonNullable<ServiceContext["snapshotScope"]>;

export interface SnapshotInfo {
  readonly name: string;
  /** The time in ISO 8601. */
  readonly savedAt: string;
  readonly sizeBytes: number;
}

export interface SnapshotRequest {
  readonly action: "list" | "save" | "restore" | "diff" | "delete";
  /** The snapshot, for every action but `list`. */
  readonly name?: string;
  /** Whether `save` may take the name of an earlier snapshot. */
  readonly replace?: boolean;
  /** Whether a snapshot that is deleted or replaced skips the bin. */
  readonly purge?: boolean;
  /** The data whose snapshots are meant, if that is not the server's own. */
  readonly of?: string | undefined;
}

export interface SnapshotReply {
  /** A sentence about what was done, or else nothing. */
  readonly done?: string;
  /** The result of `list`, with the latest first. */
  readonly snapshots?: readonly SnapshotInfo[];
  /** With `list`: the other data that has snapshots, as `of` names it. */
  readonly others?: readonly string[];
  /** A line about the snapshot that has gone into the bin, or about the login after a restore. */
  readonly note?: string | undefined;
  /** The result of `diff`. */
  readonly changes?: readonly TableChange[];
}

/** A service that may have snapshots. One that stands for another passes the request on. */
export interface WithSnapshots {
  snapshot(request: SnapshotRequest): Promise<SnapshotReply>;
}

/** Passes a request to a service. */
export function requestSnapshot(
  service: Service,
  request: SnapshotRequest,
): Promise<SnapshotReply> {
  if (service.state !== "running") {
    return Promise.reject(new Error(`${service.displayName ?? service.name} is ${service.state}`));
  }
  return (service as Service & WithSnapshots).snapshot(request);
}
