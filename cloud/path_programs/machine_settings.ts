import type { Detour } from "../parallel/preload/detour.ts";

/** A service of a run, which scripts that were written for a container name as they would there. */
export interface ServiceAddress {
  readonly hostnames: readonly string[];
  /** Its port in its container. */
  readonly target: number;
  /** Its port on this machine. */
  readonly port: number;
}

/** The things that a client on this machine is told about its run. */
export interface MachineSettings {
  readonly services: readonly ServiceAddress[];
  /** The folder of a parallel run, through which a worker's client finds its fork. */
  readonly runFolder?: string | undefined;
  readonly detours?: readonly Detour[];
}
