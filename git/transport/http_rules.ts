/**
 * The statuses, retries, limits and logins of Git and LFS over HTTP. The sources are gitprotocol-http,
 * gitcredentials, git-lfs-config, LFS's `docs/api`, and RFC 9110, section 15.
 *
 * @module
 */
import type { GitErrorCode } from "../errors.ts";

/**
 * When a failed request is sent again. Only `after_pause` waits, so a lasting refusal fails quickly.
 * `at_once` is for those that a new action may cure, and `once` is the second try that git-lfs gives
 * the batch of a checkout.
 */
export type Retry = "once" | "at_once" | "after_pause";

/** The meaning of a status to each kind of request. */
export interface StatusRule {
  /** The code of the error for `info/refs`. Git repeats no request that got a response. */
  readonly refs: GitErrorCode;
  /** LFS's batch API. */
  readonly batch: Retry;
  /** The upload or download of an LFS object. Its name is its hash, so a repeat adds nothing. */
  readonly object: Retry;
}

const REFUSED: StatusRule = { refs: "refused", batch: "once", object: "at_once" };
const ABSENT: StatusRule = { ...REFUSED, refs: "not_found" };
const PASSING: StatusRule = { ...REFUSED, object: "after_pause" };

/** The status of a request whose connection failed. */
export const NO_RESPONSE = 0;

/** The failures that the documents name. Any other status counts as 400 does. */
export const STATUS_RULES: Readonly<Record<number, StatusRule>> = {
  [NO_RESPONSE]: { refs: "io", batch: "at_once", object: "after_pause" },
  400: REFUSED,
  // From an object's store, these two mean that the action has expired.
  401: REFUSED,
  403: REFUSED,
  404: ABSENT,
  405: REFUSED,
  406: REFUSED,
  408: PASSING,
  409: REFUSED,
  410: ABSENT,
  411: REFUSED,
  413: REFUSED,
  415: REFUSED,
  422: REFUSED,
  429: { ...PASSING, batch: "after_pause" },
  500: PASSING,
  501: REFUSED,
  502: PASSING,
  503: PASSING,
  504: PASSING,
  507: REFUSED,
  509: REFUSED,
};

/** Returns the rule for a failure. */
export function statusRule(status: number): StatusRule {
  return STATUS_RULES[status] ?? REFUSED;
}

/** The limits that no setting changes. */
export const HTTP_LIMITS = {
  gitRedirects: 20,
  lfsRedirects: 5,
  batchObjects: 100,
  jsonBytes: 4 << 20,
  /** The part of a refusal's text that is shown, and the longest wait for it. */
  explanationBytes: 4096,
  explanationMs: 15_000,
  firstPauseMs: 250,
  /** A server that asks for a longer pause gets no retry. */
  retryAfterMs: 300_000,
} as const;

/** LFS's settings for retries, with their defaults and lowest values. */
export const LFS_SETTINGS = {
  retries: { key: "lfs.transfer.maxretries", initial: 8, lowest: 1 },
  maxPauseSeconds: { key: "lfs.transfer.maxretrydelay", initial: 10, lowest: 0 },
  verifies: { key: "lfs.transfer.maxverifies", initial: 3, lowest: 1 },
} as const;

/** The use of a URL's login. */
export interface LoginRule {
  /** Whether it goes with the first request, and not only after a 401. */
  readonly isSentAtOnce: boolean;
  /** The statuses after which it gives way to `.netrc`, the helpers and the prompt. */
  readonly givesWayAfter: readonly number[];
}

/**
 * `whole` is `USER:PASSWORD@`. `half` is `TOKEN@`, `TOKEN:@` or `:TOKEN@`, of which the first may also
 * be the name of a user whose password a helper has.
 */
export const LOGIN_RULES: Readonly<Record<"whole" | "half", LoginRule>> = {
  whole: { isSentAtOnce: true, givesWayAfter: [] },
  half: { isSentAtOnce: false, givesWayAfter: [401, 403] },
};
