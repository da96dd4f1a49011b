/** What is stored of a container, as `containers/ID/container.json`. */
import type { ProcessIdentity } from "../linux/processes.ts";
import type { Endpoint } from "../network/networks.ts";
import type { CgroupFolders } from "../runtime/cgroup.ts";
import type { Config, HostConfig, PortBinding } from "./config.ts";

/** The time of what has not happened. */
export const NEVER = "0001-01-01T00:00:00Z";

export interface MountPoint {
  Type: "bind" | "volume" | "tmpfs";
  Name?: string;
  Source: string;
  Destination: string;
  Driver?: "local";
  /** For a tmpfs, its mount options. */
  Mode: string;
  RW: boolean;
  Propagation: string;
}

export interface Health {
  Status: "starting" | "healthy" | "unhealthy";
  FailingStreak: number;
  Log: { Start: string; End: string; ExitCode: number; Output: string }[];
}

export interface State {
  Status: "created" | "running" | "paused" | "restarting" | "exited";
  ExitCode: number;
  OOMKilled: boolean;
  TimedOut: boolean;
  Error: string;
  StartedAt: string;
  FinishedAt: string;
  Health?: Health | undefined;
}

/** Returns the state of a container that has never run. */
export function createdState(): State {
  return {
    Status: "created",
    ExitCode: 0,
    OOMKilled: false,
    TimedOut: false,
    Error: "",
    StartedAt: NEVER,
    FinishedAt: NEVER,
  };
}

/** All that must be undone if the supervisor dies. It is stored before any of it is made. */
export interface Run {
  tag: string;
  cgroups: CgroupFolders;
  /** Set once the container is set up. */
  process?: ProcessIdentity;
  ports: Record<string, Required<PortBinding>[]>;
}

export interface ContainerRecord {
  format: 1;
  Id: string;
  Name: string;
  Created: string;
  /** The image's id; empty with `HostConfig.Rootfs`. */
  Image: string;
  Config: Config;
  HostConfig: HostConfig;
  Mounts: MountPoint[];
  /** By the network's name. */
  Networks: Record<string, Endpoint>;
  State: State;
  RestartCount: number;
  /** Whether it ends with a client's connection, and so with the supervisor. */
  isOwned: boolean;
  /** Whether a user has stopped it, which a restart policy respects. */
  isStopped: boolean;
  run?: Run | undefined;
  /** The sizes of its log files when it last ended, by their numbers. */
  logSizes?: Record<string, number>;
}
