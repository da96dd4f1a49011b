import { parseJson } from "../../_internal/exact_integer.ts";
import { type RequestWork, watchRequestWork } from "../../_internal/sync/request_work.ts";
import { toBase64Url, viewBase64Loosely } from "../../_internal/bytes/base64.ts";
import { decodeUtf8Loosely } from "../../_internal/bytes/utf8.ts";
import { isRecord } from "../../_internal/records.ts";
import { callerClock, timeoutSignal } from "../../_internal/time.ts";
import { checkOptions, either, type OptionRules } from "../../_internal/options.ts";
import { sentJson } from "../_sent_json.ts";
import type { Context, Middleware, MiddlewareWith } from "../context.ts";
import { HttpError } from "../http_error.ts";
import {
  checkVerifyingKey,
  importKey,
  isSignatureKey,
  schemeOf,
  type Verifier,
  verifierOf,
} from "./_jwt_key.ts";
import { withEffects } from "./effects.ts";
import { requestField } from "../request/request_field.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";

/**
 * The algorithms of signatures: RFC 7518, section 3.1, and RFC 8037.
 *
 * @category Cookies and logins
 */
export type JwtAlgorithm =
  | "HS256"
  | "HS384"
  | "HS512"
  | "RS256"
  | "RS384"
  | "RS512"
  | "PS256"
  | "PS384"
  | "PS512"
  | "ES256"
  | "ES384"
  | "ES512"
  | "EdDSA";

/**
 * A secret for HMAC, PEM text (PKCS #8, PKCS #1, SEC 1, SPKI or a certificate) for the other
 * algorithms, a JWK, or a `CryptoKey`. An RSA key needs at least 2,048 bits.
 *
 * @category Cookies and logins
 */
export type JwtKey = string | Uint8Array | JsonWebKey | CryptoKey;

/**
 * The contents of a token: RFC 7519, section 4.1, and whatever else was put in.
 *
 * @category Cookies and logins
 */
export interface JwtClaims {
  /** The issuer. */
  iss?: string;
  /** The subject. */
  sub?: string;
  /** The audience. */
  aud?: string | string[];
  /** The expiry time, in epoch seconds. */
  exp?: number;
  /** The time from which it is valid, in epoch seconds. */
  nbf?: number;
  /** When it was issued, in epoch seconds. */
  iat?: number;
  /** Its id. */
  jti?: string;
  /** Other claims. */
  [claim: string]: unknown;
}

/**
 * The claims of RFC 7519, section 4.1. Unlike {@linkcode JwtClaims}, it can be cast to an interface.
 *
 * @internal
 */
type RegisteredClaims = Pick<JwtClaims, "iss" | "sub" | "aud" | "exp" | "nbf" | "iat" | "jti">;

/**
 * The reason for refusing a token:
 *
 * - `malformed`: it cannot be decoded, or has a `crit` header;
 * - `wrong_algorithm`: its `alg` is not an allowed algorithm;
 * - `unknown_key`: the key set has no key for it;
 * - `bad_signature`: its signature does not match;
 * - `expired`: its `exp` has passed, even allowing for `clockSkewSeconds`;
 * - `never_expires`: its `exp` is 1e12 or more, as a time in milliseconds is;
 * - `not_yet_valid`: its `nbf` is in the future, even allowing for `clockSkewSeconds`;
 * - `wrong_issuer`: its `iss` does not match `issuer`;
 * - `wrong_audience`: its `aud` does not match `audience`;
 * - `missing_claim`: it lacks `exp`, or one of `requiredClaims`.
 *
 * @category Cookies and logins
 */
export type JwtErrorCode =
  | "malformed"
  | "wrong_algorithm"
  | "unknown_key"
  | "bad_signature"
  | "expired"
  | "never_expires"
  | "not_yet_valid"
  | "wrong_issuer"
  | "wrong_audience"
  | "missing_claim";

/**
 * A token that failed verification.
 *
 * @example
 * ```ts
 * import { JwtError, signJwt, verifyJwt } from "@groundwork/std/web";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * const options = { algorithm: "HS256", key: "a secret of at least 16 bytes" } as const;
 * const token = await signJwt({ sub: "ada", exp: 1 }, options);
 * assertEquals((await assertRejects(() => verifyJwt(token, options), JwtError)).code, "expired");
 * ```
 *
 * @category Cookies and logins
 */
export class JwtError extends Error {
  /** Always `JwtError`. */
  override readonly name = "JwtError";
  /** The check that failed. */
  readonly code: JwtErrorCode;

  /** Makes an error. */
  constructor(code: JwtErrorCode) {
    const remedy = code === "never_expires" ? '; its issuer must write "exp" in seconds' : "";
    super(`Invalid token: ${code.replaceAll("_", " ")}${remedy}`);
    this.code = code;
  }
}

/**
 * Keys by their id, as identity providers publish them; see {@linkcode remoteKeySet}.
 *
 * @category Cookies and logins
 */
export interface JwtKeySet {
  /** The key of an id and an algorithm. */
  find(keyId: string | undefined, algorithm: JwtAlgorithm): Promise<JwtKey | undefined>;
}

/**
 * Options of {@linkcode verifyJwt}: the requirements for a token.
 *
 * @category Cookies and logins
 */
export interface VerifyJwtOptions {
  /** The accepted algorithm, or several. The token's header never decides. */
  algorithm: JwtAlgorithm | readonly JwtAlgorithm[];
  /** The key that verifies the signature, or a set of keys. */
  key: JwtKey | JwtKeySet;
  /** The required issuer, or a list of accepted ones. @default {not checked} */
  issuer?: string | readonly string[];
  /**
   * The required audience, or a list of which the token must name at least one.
   *
   * @default {not checked}
   */
  audience?: string | readonly string[];
  /**
   * How far the clocks of issuer and verifier may be apart, in seconds.
   *
   * @default {0 for `exp`, and 60 for `nbf`}
   */
  clockSkewSeconds?: number;
  /**
   * The claims that a token must have besides `exp`.
   *
   * @default {none}
   */
  requiredClaims?: readonly string[];
  /**
   * Accepts a token whose `exp` is missing, or 1e12 or more. It is valid for as long as its key is.
   *
   * @default {false}
   */
  allowNoExpiry?: boolean;
  /** The time in epoch milliseconds. @default {Date.now} */
  now?: () => number;
}

/** The most common header, and its encoded form, which then needs no decoding. */
const USUAL_HEADER: Readonly<Record<string, unknown>> = { alg: "HS256", typ: "JWT" };
const USUAL_HEAD = "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9";

const MAX_TOKEN_LENGTH = 16_384;
const KEY = either("string", "bytes", "object");
const SIGN_RULES = { algorithm: "string", key: KEY, keyId: "string" } as const;
const SIGN_POLICY = { required: ["algorithm", "key"] };
const VERIFY_RULES: OptionRules<VerifyJwtOptions> = {
  algorithm: either("string", "strings"),
  key: KEY,
  issuer: either("string", "strings"),
  audience: either("string", "strings"),
  clockSkewSeconds: "nonNegative",
  requiredClaims: "strings",
  allowNoExpiry: "boolean",
  now: "function",
};
const AUTH_RULES: OptionRules<JwtAuthOptions> = { ...VERIFY_RULES, token: "function" };
const VERIFY_POLICY = {
  guards: ["algorithm", "key", "issuer", "audience", "token"],
  aliases: { secret: "key", alg: "algorithm" },
  advice: {
    cookie: "Write token: (c) => c.cookie(name).",
    headerName: "Write token: (c) => c.req.header(name).",
    verification: "Give issuer and audience beside the key.",
    realm: "Leave it out, or set WWW-Authenticate in app.onError().",
    allow_anon: "Write some(jwtAuth(…), (c) => c.req.header('authorization') === undefined).",
    jwks_uri: "Write key: remoteKeySet(url).",
  },
};
const KEY_SET_RULES: OptionRules<RemoteKeySetOptions> = {
  ttlMs: "nonNegative",
  fetch: "function",
};
const encoder = new TextEncoder();

function encodeJson(value: unknown): string {
  return toBase64Url(sentJson("sign the token", value));
}

/**
 * Makes a signed token (JWT, RFC 7519).
 *
 * @example
 * ```ts
 * import { signJwt, verifyJwt } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const key = "a secret of at least 16 bytes";
 * const exp = Math.floor(Date.now() / 1000) + 3600;
 * const token = await signJwt({ sub: "ada", exp }, { algorithm: "HS256", key });
 * assertEquals((await verifyJwt(token, { algorithm: "HS256", key })).sub, "ada");
 * ```
 *
 * @throws {TypeError} If the key does not fit the algorithm, or is a secret of less than 16 bytes.
 * Also if `exp`, `nbf` or `iat` is not a number, or is in milliseconds instead of seconds.
 *
 * @category Cookies and logins
 */
export async function signJwt(
  claims: JwtClaims,
  options: {
    /** The algorithm of the signature. */
    algorithm: JwtAlgorithm;
    /** The secret or the private key to sign with. */
    key: JwtKey;
    /** The `kid` in the token's header. @default {none} */
    keyId?: string;
  },
): Promise<string> {
  refuseBareSecret("signJwt", "claims", options);
  const { algorithm, key, keyId } = checkOptions("signJwt()", options, SIGN_RULES, SIGN_POLICY);
  checkTimes(claims);

  const header = { alg: algorithm, typ: "JWT", ...(keyId === undefined ? {} : { kid: keyId }) };
  const text = `${encodeJson(header)}.${encodeJson(claims)}`;
  const own = await importKey(key, algorithm, "sign");
  const signature = await crypto.subtle.sign(schemeOf(algorithm).sign, own, encoder.encode(text));
  return `${text}.${toBase64Url(new Uint8Array(signature))}`;
}

const TIME_CLAIMS = ["exp", "nbf", "iat"] as const;

/** As milliseconds this is in 2001, and as seconds in the year 33658. */
const MIN_EPOCH_MS = 1e12;

/** A token whose `exp` is in milliseconds would never expire, and a text is refused by verifiers. */
function checkTimes(claims: JwtClaims): void {
  for (const name of TIME_CLAIMS) {
    const time = claims[name];
    if (time === undefined) continue;
    if (typeof time !== "number") {
      throw new TypeError(
        `Cannot sign the token: "${name}" must be a number of seconds since 1970, ` +
          "such as Math.floor(date.getTime() / 1000)",
      );
    }

    if (time < MIN_EPOCH_MS) continue;
    throw new TypeError(
      `Cannot sign the token: "${name}" must be in seconds, and ${time} is too large; ` +
        "divide milliseconds by 1,000",
    );
  }
}

/** Hono's `sign()` and `verify()` take the secret in place of the options. */
function refuseBareSecret(name: string, first: string, options: unknown): void {
  if (typeof options !== "string") return;
  throw new TypeError(
    `Cannot use ${name}() with a bare secret: write ${name}(${first}, { algorithm: "HS256", key })`,
  );
}

function decodeJson(part: string): Record<string, unknown> {
  try {
    if (!/^[\w-]+$/.test(part)) throw new JwtError("malformed");
    const bytes = viewBase64Loosely(part);
    const value = parseJson(decodeUtf8Loosely(bytes, 0, bytes.length));
    if (isRecord(value)) return value;
  } catch {
    // Thrown below.
  }
  throw new JwtError("malformed");
}

/**
 * Checks a token and returns its claims. The options decide the algorithm, the key, the issuer
 * and the audience.
 *
 * @throws {JwtError} If the token is invalid; its `code` says why.
 * @throws {TypeError} If the key does not fit the algorithm, or is missing.
 *
 * @see {@linkcode signJwt} for an example.
 *
 * @category Cookies and logins
 */
export async function verifyJwt(token: string, options: VerifyJwtOptions): Promise<JwtClaims> {
  refuseBareSecret("verifyJwt", "token", options);
  options = checkOptions("verifyJwt()", options, VERIFY_RULES, VERIFY_POLICY);
  return await verify(token, options, verifierOf);
}

/** Verifies a token with options that have been checked. */
async function verify(
  token: string,
  options: VerifyJwtOptions,
  findVerifier: typeof verifierOf,
): Promise<JwtClaims> {
  const parts = token.length > MAX_TOKEN_LENGTH ? [] : token.split(".");
  if (parts.length !== 3) throw new JwtError("malformed");
  const [head, body, signature] = parts as [string, string, string];
  const header = head === USUAL_HEAD ? USUAL_HEADER : decodeJson(head);
  const algorithm = header.alg as JwtAlgorithm;
  if (typeof algorithm !== "string" || !isAmong(algorithm, options.algorithm ?? [])) {
    throw new JwtError("wrong_algorithm");
  }
  // Extensions that the verifier must understand, of which it knows none: RFC 7515, section 4.1.11.
  if (header.crit !== undefined) throw new JwtError("malformed");
  const keyId = typeof header.kid === "string" ? header.kid : undefined;
  const key = isKeySet(options.key) ? await options.key.find(keyId, algorithm) : options.key;
  if (key === undefined) throw new JwtError("unknown_key");

  const verdict = /^[\w-]+$/.test(signature) &&
    findVerifier(key, algorithm)(`${head}.${body}`, signature);
  const isGood = typeof verdict === "boolean" ? verdict : await verdict;
  if (!isGood) throw new JwtError("bad_signature");
  const claims: JwtClaims = decodeJson(body);
  // Some issuers write the largest 64-bit integer for "never".
  for (const name of TIME_CLAIMS) {
    if (typeof claims[name] === "bigint") claims[name] = Number(claims[name]);
  }
  checkClaims(claims, options);
  return claims;
}

function isKeySet(key: JwtKey | JwtKeySet): key is JwtKeySet {
  return typeof key === "object" && !(key instanceof Uint8Array) && "find" in key;
}

function isAmong(claim: string | undefined, accepted: string | readonly string[]): boolean {
  return typeof accepted === "string" ? claim === accepted : accepted.includes(claim!);
}

/** An issuer whose clock is ahead makes tokens that would otherwise fail at their first use. */
const NBF_SKEW_SECONDS = 60;

function checkClaims(claims: JwtClaims, options: VerifyJwtOptions): void {
  const { issuer, audience, clockSkewSeconds, requiredClaims = [], allowNoExpiry } = options;
  if (claims.exp === undefined && !allowNoExpiry) throw new JwtError("missing_claim");
  for (const name of requiredClaims) {
    if (claims[name] === undefined) throw new JwtError("missing_claim");
  }
  const seconds = (options.now ?? callerClock.now)() / 1_000;
  const { exp, nbf, aud } = claims;
  if (exp !== undefined && !(typeof exp === "number" && seconds < exp + (clockSkewSeconds ?? 0))) {
    throw new JwtError("expired");
  }
  if (exp !== undefined && exp >= MIN_EPOCH_MS && !allowNoExpiry) {
    throw new JwtError("never_expires");
  }
  const earlySeconds = clockSkewSeconds ?? NBF_SKEW_SECONDS;
  if (nbf !== undefined && !(typeof nbf === "number" && seconds >= nbf - earlySeconds)) {
    throw new JwtError("not_yet_valid");
  }
  if (issuer !== undefined && !isAmong(claims.iss, issuer)) throw new JwtError("wrong_issuer");
  if (audience !== undefined && ![aud].flat().some((each) => isAmong(each, audience))) {
    throw new JwtError("wrong_audience");
  }
}

/**
 * Options of {@linkcode remoteKeySet}.
 *
 * @category Cookies and logins
 */
export interface RemoteKeySetOptions {
  /**
   * How long keys are kept, in milliseconds.
   *
   * @default {3600000}
   */
  ttlMs?: number;
  /**
   * Gets the document.
   *
   * @default {fetch}
   */
  fetch?: (url: string | URL, init: RequestInit) => Promise<Response>;
}

/** The least time between reloads for unknown key ids, which anyone can make up. */
const MIN_REFRESH_MS = 30_000;

/** The first retry is immediate. The pauses then grow from this to {@linkcode MIN_REFRESH_MS}. */
const RETRY_STEP_MS = 1_000;

/** The key types that fit an algorithm: an RSA key must never become a secret. */
const KEY_TYPES: Readonly<Record<string, string>> = { RS: "RSA", PS: "RSA", ES: "EC", Ed: "OKP" };

/**
 * The keys of an identity provider, from its JWKS document (RFC 7517). They are cached, and
 * reloaded when the TTL expires or a token names an unknown key. While the provider is unreachable, the
 * cached keys stay valid, and a token causes another try after at most 30 seconds.
 * Encryption keys and RSA keys under 2,048 bits are ignored.
 *
 * @example
 * ```ts
 * import { App, jwtAuth, remoteKeySet } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * // The keys are fetched for the first token.
 * const key = remoteKeySet("https://login.example/.well-known/jwks.json");
 * const app = new App().use(jwtAuth({ algorithm: "RS256", key, audience: "my-api" }));
 * app.get("/", (c) => c.text("private"));
 * assertEquals((await app.request("/")).status, 401);
 * ```
 *
 * @category Cookies and logins
 */
export function remoteKeySet(url: string | URL, options: RemoteKeySetOptions = {}): JwtKeySet {
  options = checkOptions("remoteKeySet()", options, KEY_SET_RULES);
  const { ttlMs = 3_600_000, fetch: get = fetch } = options;
  let keys: (JsonWebKey & { kid?: string })[] = [];
  let loadedAtMs = -Infinity;
  let triedAtMs = -Infinity;
  /** The last of the failures since the keys were loaded. */
  let failure: { error: unknown; count: number; retryAtMs: number } | undefined;
  let loading: Promise<void> | undefined;
  let work: RequestWork | undefined;
  const load = async (): Promise<void> => {
    triedAtMs = callerClock.now();
    using timeout = timeoutSignal(10_000);
    const response = await get(url, { signal: timeout.signal });
    if (!response.ok) throw new Error(`The key set at ${url} answers ${response.status}`);
    const document = await response.json();
    if (!Array.isArray(document?.keys)) throw new Error(`There is no key set at ${url}`);
    keys = document.keys.filter((key: JsonWebKey | null) => key && isSignatureKey(key));
    loadedAtMs = triedAtMs;
    failure = undefined;
  };

  const noteFailure = (error: unknown): void => {
    const earlier = failure?.count ?? 0;
    const waitMs = Math.min((2 ** earlier - 1) * RETRY_STEP_MS, MIN_REFRESH_MS, ttlMs);
    failure = { error, count: earlier + 1, retryAtMs: callerClock.now() + waitMs };
  };

  const refresh = async (): Promise<void> => {
    if (loading === undefined) {
      if (failure !== undefined && callerClock.now() < failure.retryAtMs) return;
      loading = load().catch(noteFailure).finally(() => loading = undefined);
      work = watchRequestWork(loading);
    }
    const joined = loading;
    if (work !== undefined && !await work.settles()) {
      if (loading === joined) loading = undefined;
      return refresh();
    }

    await joined;
  };

  return {
    async find(keyId, algorithm) {
      const pick = () =>
        keys.find((key) =>
          (keyId === undefined ? keys.length === 1 : key.kid === keyId) &&
          key.kty === KEY_TYPES[algorithm.slice(0, 2)] &&
          (key.alg === undefined || key.alg === algorithm)
        );

      const nowMs = callerClock.now();
      const isExpired = nowMs - loadedAtMs > ttlMs;
      const key = pick();
      // During an outage, only the token that causes a retry waits for it.
      const isRetrying = failure !== undefined && loading !== undefined;
      if (key !== undefined && (!isExpired || isRetrying)) return key;

      if (isExpired || loading !== undefined || nowMs - triedAtMs >= MIN_REFRESH_MS) {
        await refresh();
      }
      if (keys.length === 0 && failure !== undefined) throw failure.error;
      return pick();
    },
  };
}

function bearerToken(c: Context): string | undefined {
  return /^Bearer +([\w.-]+)$/i.exec(requestField(c.lazyReq, "authorization") ?? "")?.[1];
}

/** Throws unless all algorithms are known and the key fits at least one. */
function checkKey({ algorithm, key }: VerifyJwtOptions): void {
  const algorithms = [algorithm].flat();
  algorithms.forEach(schemeOf);
  if (isKeySet(key)) return;
  for (const [index, each] of algorithms.entries()) {
    try {
      return checkVerifyingKey(key, each);
    } catch (error) {
      if (index === algorithms.length - 1) throw error;
    }
  }
}

/**
 * Options of {@linkcode jwtAuth}.
 *
 * @category Cookies and logins
 */
export interface JwtAuthOptions extends VerifyJwtOptions {
  /** Reads the token from a request. @default {the header `Authorization: Bearer`} */
  token?: (context: Context) => string | undefined;
}

/**
 * Requires a valid token, and sets the variable `jwt` (also named `jwtPayload`) to its claims. Other requests get 401.
 *
 * @example
 * ```ts
 * import { App, jwtAuth, type JwtClaims, signJwt } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const options = { algorithm: "HS256", key: "a secret of at least 16 bytes" } as const;
 * const app = new App<{ jwt: JwtClaims }>();
 * app.use(jwtAuth(options));
 * app.get("/", (c) => c.text(`Hello ${c.get("jwt").sub}`));
 *
 * const token = await signJwt({ sub: "ada", exp: Date.now() / 1000 + 60 }, options);
 * const headers = { authorization: `Bearer ${token}` };
 * assertEquals(await (await app.request("/", { headers })).text(), "Hello ada");
 * assertEquals((await app.request("/")).status, 401);
 * ```
 *
 * @typeParam Claims The further claims that your tokens carry. They are not checked.
 * @throws {TypeError} If the algorithm or the key is missing, or the key is unusable.
 *
 * @category Cookies and logins
 */
export function jwtAuth<Claims extends object = object>(
  options: JwtAuthOptions,
): MiddlewareWith<Record<"jwt" | "jwtPayload", RegisteredClaims & NoInfer<Claims>>> {
  options = checkOptions("jwtAuth()", options, AUTH_RULES, VERIFY_POLICY);
  if (!options.key || !options.algorithm) {
    throw new TypeError("Cannot use jwtAuth() without an algorithm and a key");
  }
  checkKey(options);
  const refuse = (error?: string, cause?: JwtError): HttpError => {
    const challenge = `Bearer realm="Restricted"${error === undefined ? "" : `, error="${error}"`}`;
    return new HttpError(401, "Unauthorized", {
      headers: { "www-authenticate": challenge },
      cause,
    });
  };
  const { token: customToken, ...verifyOptions } = options;

  // A key that is given as text is prepared once. Nothing of a token is kept.
  const prepared = new Map<JwtAlgorithm, Verifier>();
  const findVerifier: typeof verifierOf = typeof verifyOptions.key === "string"
    ? (key, algorithm) => getOrInsert(prepared, algorithm, () => verifierOf(key, algorithm))
    : verifierOf;

  const guard: Middleware = async (c, next) => {
    const token = customToken ? await customToken(c) : bearerToken(c);
    if (token === undefined) throw refuse();
    try {
      const claims = await verify(token, verifyOptions, findVerifier);
      c.set("jwt", claims);
      c.set("jwtPayload", claims);
    } catch (error) {
      throw error instanceof JwtError ? refuse("invalid_token", error) : error;
    }
    return await next();
  };
  return withEffects({ scheme: customToken ? null : "bearer", statuses: [401] }, guard);
}
