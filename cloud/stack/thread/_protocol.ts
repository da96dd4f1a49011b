/** The calls between the stack and the thread of a service. */
import type { MetricSnapshot } from "../../../web/mod.ts";
import type { AccessOptions } from "../access.ts";
import type { LogEntry } from "../log.ts";
import type { RequestRecord } from "../metrics.ts";
import type { PortChoice, PortProblem } from "../ports.ts";
import type { Endpoint, RenderOptions, ServiceContext, ServiceState } from "../service.ts";
import type { SnapshotReply, SnapshotRequest } from "../snapshots.ts";

/** The part of a service's context that is plain data, and the way to make the service. */
export interface Launch extends
  Pick<
    ServiceContext,
    | "hostname"
    | "dataDir"
    | "snapshotDir"
    | "snapshotScope"
    | "memoryBytes"
    | "isMemoryChosen"
    | "stopTimeoutMs"
  > {
  readonly module: string;
  readonly factory: string;
  readonly options: unknown;
  /** The words that run `groundwork` for this user. */
  readonly program: string;
  /** Whether the files are thrown away with the process. */
  readonly isThrowaway: boolean;
  /** Whether the context has `print`. */
  readonly canPrint: boolean;
  readonly access: AccessOptions;
  readonly services: readonly ServiceSnapshot[];
}

/** Another service, as a thread sees it. */
export interface ServiceSnapshot {
  readonly name: string;
  readonly description: string;
  readonly state: ServiceState;
  readonly endpoints: readonly Endpoint[];
  readonly page: { readonly path: string; readonly title: string } | undefined;
}

/** A request for a service's page. Bodies are streams of the channel. */
export interface PageRequest {
  readonly id: number;
  readonly url: string;
  readonly method: string;
  readonly headers: [string, string][];
  readonly body: number | undefined;
  readonly services: readonly ServiceSnapshot[];
}

/** A response as it is, HTML for the console's layout with the assets by name, or "not found". */
export type PageReply =
  | { status: number; headers: [string, string][]; body: number | undefined }
  | { html: string; options: RenderOptions; assets: [name: string, text: string][] }
  | undefined;

/** The calls that the thread takes. */
export interface ThreadMethods {
  start(launch: Launch): Promise<readonly Endpoint[]>;
  /** Listens on a port, during the stack's `claim` with this number. */
  listen(claim: number, port: number): Promise<number | PortProblem>;
  /** Aborts the context's signal. */
  stopping(): void;
  stop(): Promise<void>;
  /** Aborts the signal of `stop`. */
  hurry(): void;
  /** Holds back what the service sends to its clients, or lets it go. */
  pause(isPaused: boolean, sparedPort: number | undefined): void;
  check(): Promise<void>;
  stats(purpose: "limits" | undefined): Promise<Readonly<Record<string, number>>>;
  backup(folder: string, purpose?: "fork"): Promise<void>;
  verify(): Promise<void>;
  needsLogin(): Promise<boolean>;
  snapshot(request: SnapshotRequest): Promise<SnapshotReply>;
  fetch(request: PageRequest): Promise<PageReply>;
  /** Aborts the signal of a request whose client has left. */
  abort(request: number): void;
  /** An entry of the stack's log, once the thread follows it. */
  logged(entry: LogEntry): void;
}

/** The calls that the stack takes. */
export interface StackMethods {
  /** The thread takes calls from now on. */
  ready(): void;
  claim(claim: number, choice: PortChoice): Promise<void>;
  log(line: string): void;
  record(entry: LogEntry): void;
  print(text: string): void;
  request(request: Omit<RequestRecord, "sequence" | "timeMs">): void;
  commands(service: string, count: number): void;
  /** The service has ended by itself. */
  ended(): void;
  /** A snapshot has replaced its data. */
  restored(): void;
  unhandled(error: Error): void;
  collectMetrics(): Promise<MetricSnapshot[]>;
  followLog(): void;
  neighbors(): ServiceSnapshot[];
}
