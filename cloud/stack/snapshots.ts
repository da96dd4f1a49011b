/** Named states of a service's data: what the command and the console ask of the service. */
import type { TableChange } from "../../orm/engine/internal.ts";
import type { Service } from "./service.ts";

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
}

export interface SnapshotReply {
  /** A sentence about what was done, or else nothing. */
  readonly done?: string;
  /** The result of `list`, with the latest first. */
  readonly snapshots?: readonly SnapshotInfo[];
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
