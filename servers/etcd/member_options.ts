import { checkLimits, checkOptions, integer, type OptionRules } from "../../_internal/options.ts";
import type { Clock } from "../../_internal/time.ts";
import type { Tracer } from "../../_internal/trace/tracer.ts";
import type { ServerInterceptor } from "../../rpc/grpc/mod.ts";
import type { JwtAlgorithm, JwtKey } from "../../web/middleware/mod.ts";
import {
  type Disk,
  MEMBER_ID,
  type MemberId,
  MEMBERS,
  type NodeLogEntry,
  type NodeStatus,
  POLICY,
  RaftError,
  requiring,
  type Transport,
} from "../../raft/internal.ts";

/** The limits of a member. */
export interface EtcdLimits {
  /** Bytes in one request. @default {1572864} */
  maxRequestBytes: number;
  /** Conditions, and operations on each branch, of one transaction. @default {128} */
  maxTxnOperations: number;
  /**
   * Bytes of keys and values before writes are refused, until the alarm is disarmed.
   *
   * @default {2147483648}
   */
  quotaBytes: number;
  /** Watches on one stream. @default {100000} */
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
  /** Returns a token for the right password of a user, and undefined for any other. */
  authenticate(password: string, name: string): string | undefined;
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
  /** Users who are kept from compacting, taking leases and the like, which etcd allows every user. */
  readOnlyUsers?: readonly string[];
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
  /**
   * The election timeout in milliseconds. Each wait is random, between this value and twice this
   * value. Default: 150.
   */
  electionMs?: number;
  /** Entries of the log between snapshots. Default: 10,000. */
  snapshotEntries?: number;
  /** Bytes of the log between snapshots, if that comes first. Default: 8 MiB with a `dataDir`, else 64. */
  snapshotBytes?: number;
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
  /** Receives diagnostic log entries. */
  log?: (entry: NodeLogEntry) => void;
  /** Times leases, tokens, compaction, elections and timeouts. Default: the system's clock. */
  clock?: Clock;
  /** Records a span for each call. A caller's trace is continued without one too. */
  tracer?: Tracer;
}

/** Options of an `EtcdMember`. */
export interface EtcdMemberOptions extends EtcdOptions {
  /** Carries messages to the other members. Default: none can be reached. */
  transport?: Transport;
  /** Whether clients could pose as members. Authentication would be in vain then, and is refused. */
  isTransportExposed?: boolean;
  /** Refuses changes of membership, for a transport that reaches no others. Default: false. */
  hasFixedMembers?: boolean;
}

export const ETCD_RULES: OptionRules<EtcdOptions> = {
  id: MEMBER_ID,
  name: "string",
  members: MEMBERS,
  advertiseClientUrls: "strings",
  join: "boolean",
  clusterId: "bigint",
  dataDir: "string",
  disk: "object",
  heartbeatMs: "positive",
  electionMs: "positive",
  snapshotEntries: "positive",
  snapshotBytes: "positive",
  autoCompaction: "object",
  leaseCheckpointMs: "positive",
  watchProgressMs: "positive",
  strictReconfigCheck: "boolean",
  region: "string",
  preferredRegion: "string",
  maxStalenessMs: "positive",
  auth: "object",
  limits: "object",
  interceptors: "array",
  onStatus: "function",
  log: "log",
  clock: "clock",
  tracer: "object",
};
const AUTH_RULES: OptionRules<EtcdAuthOptions> = {
  bcryptCost: integer(4, 31),
  tokenTtlMs: "positive",
  jwt: "object",
  commonNames: "boolean",
  readOnlyUsers: "strings",
  external: "object",
};
const JWT_RULES = { algorithm: "string", verificationKey: "any", signingKey: "any" } as const;
const COMPACTION_RULES = { revisions: "positive", ageMs: "positive" } as const;

/** The error for an option that a member cannot start with. */
export function invalidOption(reason: string): RaftError {
  return new RaftError("invalid_argument", `Cannot start a member: ${reason}`);
}

/** `null` would count as absent, and turn off a check of who connects. */
export function refuseNulls(options: object, ...names: string[]): void {
  const name = names.find((name) => Reflect.get(options, name) === null);
  if (name !== undefined) throw invalidOption(`${name} is null; give it a value or leave it out`);
}

/**
 * Checks options that include those of a member, and returns those to go on with.
 *
 * @param method The method that takes them, for messages: `EtcdServer.start`.
 */
export function checkEtcdOptions<Options extends EtcdOptions>(
  method: string,
  given: Options,
  rules: NoInfer<OptionRules<Options>>,
): Options {
  const options: Options = { ...checkOptions(`${method}()`, given, rules, POLICY) };
  const ownerOf = (name: string) => `${method}({ ${name} })`;
  const { limits, auth, autoCompaction } = options;
  options.limits = checkLimits(ownerOf("limits"), DEFAULT_ETCD_LIMITS, limits, POLICY);
  if (auth) refuseNulls(auth, "external");
  if (auth) options.auth = checkOptions(ownerOf("auth"), auth, AUTH_RULES, POLICY);
  if (auth?.jwt) {
    checkOptions(
      ownerOf("auth: { jwt }"),
      auth.jwt,
      JWT_RULES,
      requiring("algorithm", "verificationKey"),
    );
  }
  if (autoCompaction) {
    const policy = requiring("revisions" in autoCompaction ? "revisions" : "ageMs");
    checkOptions(ownerOf("autoCompaction"), autoCompaction, COMPACTION_RULES, policy);
  }
  return options;
}
