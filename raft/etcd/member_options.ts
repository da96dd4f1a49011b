import type { ServerInterceptor } from "../../rpc/grpc/mod.ts";
import type { JwtAlgorithm, JwtKey } from "../../web/mod.ts";
import type { Disk } from "../disk.ts";
import { RaftError } from "../errors.ts";
import type { NodeLogEntry, NodeStatus } from "../node_options.ts";
import type { MemberId } from "../types.ts";

/** The limits of a member. */
export interface EtcdLimits {
  /** Bytes in one request. */
  maxRequestBytes: number;
  /** Conditions, and operations on each branch, of one transaction. */
  maxTxnOperations: number;
  /** Bytes of keys and values before writes are refused, until the alarm is disarmed. */
  quotaBytes: number;
  /** Watches on one stream. */
  maxWatchesPerStream: number;
}

/** The defaults of {@linkcode EtcdLimits}: etcd's, where it has the limit. */
export const DEFAULT_ETCD_LIMITS: EtcdLimits = {
  maxRequestBytes: 1.5 * 2 ** 20,
  maxTxnOperations: 128,
  quotaBytes: 2 * 2 ** 30,
  maxWatchesPerStream: 100_000,
};

/** A password that is kept outside the store. It is required even while the store's own users are not. */
export interface ExternalAuth {
  /** Returns a token for the right password, and undefined for any other. */
  authenticate(password: string): string | undefined;
  /** Whether a token is valid. Its bearer acts as `root`. */
  verify(token: string): boolean;
}

/** Passwords and tokens. */
export interface EtcdAuthOptions {
  /** The cost of bcrypt for new passwords, from 4 to 31. Default: 10. */
  bcryptCost?: number;
  /** Milliseconds until a token expires: a simple one since its last use. Default: 300,000. */
  tokenTtlMs?: number;
  /** Issues JWTs instead of simple tokens. A member without `signingKey` only verifies them. */
  jwt?: { algorithm: JwtAlgorithm; verificationKey: JwtKey; signingKey?: JwtKey };
  /** Takes the common name of a verified client certificate as the user. Default: false. */
  commonNames?: boolean;
  /** A password of the program that embeds the member. */
  external?: ExternalAuth;
}

/** The options that `EtcdMember` and `EtcdServer` share. */
export interface EtcdOptions {
  /** The member's id. Default: 1. */
  id?: MemberId;
  /** The member's name. Default: `node-` and the id. */
  name?: string;
  /** All members of a new cluster, with `host:port` or comma-separated URLs. Default: this one alone. */
  members?: ReadonlyMap<MemberId, string>;
  /** The URLs that the member list advertises to clients. */
  advertiseClientUrls?: readonly string[];
  /** Waits for the leader of a cluster that has added this member. Default: false. */
  join?: boolean;
  /** Members of other clusters are refused. Default: 1. */
  clusterId?: bigint;
  /** The folder for the log and the database. Without it everything is in memory. */
  dataDir?: string;
  /** Writes the log. Default: the machine's disk. */
  disk?: Disk;
  /** Milliseconds between a leader's heartbeats. Default: 50. */
  heartbeatMs?: number;
  /** Milliseconds without a leader before an election, up to twice as many. Default: 150. */
  electionMs?: number;
  /** Entries of the log between snapshots. Default: 10,000. */
  snapshotEntries?: number;
  /** Compacts automatically, keeping a number of revisions or those younger than an age. */
  autoCompaction?: { revisions: number } | { ageMs: number };
  /** Milliseconds between records of the time that leases have left. Default: 300,000. */
  leaseCheckpointMs?: number;
  /** Milliseconds between progress notifications of an idle watch. Default: 600,000. */
  watchProgressMs?: number;
  /** Refuses membership changes that would cost the quorum. Default: true. */
  strictReconfigCheck?: boolean;
  /** The region that this member runs in. */
  region?: string;
  /** A leader outside this region hands over to an up-to-date voter inside it. */
  preferredRegion?: string;
  /** Serializable reads miss no write older than this many milliseconds, or fail. Default: no bound. */
  maxStalenessMs?: number;
  /** Passwords and tokens. */
  auth?: EtcdAuthOptions;
  /** Limits; those not given are {@linkcode DEFAULT_ETCD_LIMITS}. */
  limits?: Partial<EtcdLimits>;
  /** Run around each gRPC call, the first one outermost. */
  interceptors?: readonly ServerInterceptor[];
  /** Called when role, term or leader changed. */
  onStatus?: (status: NodeStatus) => void;
  /** Takes the log. */
  log?: (entry: NodeLogEntry) => void;
}

const OPTION_TYPES: Record<keyof EtcdOptions, string> = {
  id: "bigint",
  name: "string",
  members: "object",
  advertiseClientUrls: "object",
  join: "boolean",
  clusterId: "bigint",
  dataDir: "string",
  disk: "object",
  heartbeatMs: "number",
  electionMs: "number",
  snapshotEntries: "number",
  autoCompaction: "object",
  leaseCheckpointMs: "number",
  watchProgressMs: "number",
  strictReconfigCheck: "boolean",
  region: "string",
  preferredRegion: "string",
  maxStalenessMs: "number",
  auth: "object",
  limits: "object",
  interceptors: "object",
  onStatus: "function",
  log: "function",
};
const AUTH_TYPES = {
  bcryptCost: "number",
  tokenTtlMs: "number",
  jwt: "object",
  commonNames: "boolean",
  external: "object",
};

/** The error for an option that a member cannot start with. */
export function invalidOption(reason: string): RaftError {
  return new RaftError("invalid_argument", `Cannot start a member: ${reason}`);
}

/** Refuses unknown names, values of another `typeof`, and numbers that are not positive. */
export function checkTypes(options: object, types: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(types, name)) throw invalidOption(`there is no option "${name}"`);
    const type: string = typeof value;
    if (value !== undefined && type !== types[name]) {
      throw invalidOption(`${name} must be of type ${types[name]}, not ${type}`);
    }
    if (type === "number" && !(value > 0)) throw invalidOption(`${name} must be positive`);
  }
}

/** Refuses options that cannot be meant. */
export function checkEtcdOptions(options: EtcdOptions): void {
  const { limits = {}, auth = {}, autoCompaction = {} } = options;
  const limitTypes = Object.keys(DEFAULT_ETCD_LIMITS).map((name) => [name, "number"]);
  checkTypes(options, OPTION_TYPES);
  checkTypes(limits, Object.fromEntries(limitTypes));
  checkTypes(auth, AUTH_TYPES);
  checkTypes(autoCompaction, { revisions: "number", ageMs: "number" });
  const { bcryptCost = 10 } = auth;
  if (!Number.isInteger(bcryptCost) || bcryptCost < 4 || bcryptCost > 31) {
    throw invalidOption("bcryptCost must be an integer from 4 to 31");
  }
}
