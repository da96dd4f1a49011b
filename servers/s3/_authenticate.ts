/**
 * Checks the signatures of requests, presigned URLs and forms (S3 API Reference, "Authenticating
 * Requests"). Version 2 is taken in URLs and forms, which boto3 still signs that way by default.
 */
import { Buffer } from "node:buffer";
import { createHmac } from "node:crypto";
import { isSameDigest } from "../../_internal/net/secret.ts";
import { systemClock } from "../../_internal/time.ts";
import { findAccount } from "./_accounts.ts";
import { type Call, type ChunkVerifier, decode, isoTime } from "./_call.ts";
import {
  ALGORITHM,
  canonicalRequest,
  encodePath,
  sign,
  stringToSign,
  timestampOf,
  UNSIGNED_PAYLOAD,
} from "./_signing.ts";
import { notImplemented, S3Error, type S3ErrorCode } from "./s3_error.ts";

const MAX_SKEW_MS = 15 * 60_000;
const MAX_EXPIRES_SECONDS = 7 * 86_400;
const EMPTY_SHA256 = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

const CREDENTIAL = /^(?<accessKey>.*)\/(?<scope>\d{8}\/[^/]*\/(?<service>[^/]+)\/aws4_request)$/;
const AUTHORIZATION =
  /^\S+ +Credential=(?<credential>[^, ]+)[, ]+SignedHeaders=(?<names>[^, ]+)[, ]+Signature=(?<signature>\S+)$/;
/** The parameters that a signature of version 2 covers. */
const SUBRESOURCE =
  /^(?:acl|cors|delete|location|partNumber|policy|response-.*|tagging|uploadId|uploads|versionId|versioning|versions)$/;

/** The statement of a client that it has signed a request with version 4. */
interface Claim {
  readonly scope: string;
  readonly timestamp: string;
  readonly headerNames: readonly string[];
  readonly signature: string;
  readonly payloadHash: string;
}

function isSame(expected: string, given: string | undefined): boolean {
  return isSameDigest(Buffer.from(expected), Buffer.from(given ?? ""));
}

function mismatch(details: Record<string, string> = {}): S3Error {
  const message = "The request signature we calculated does not match the signature you provided.";
  return new S3Error("SignatureDoesNotMatch", message, details);
}

/** Finds the holder of an access key, and sets `account`. */
function checkAccessKey(call: Call, accessKey: string): void {
  const { settings, store } = call;
  call.account = undefined;
  if (settings.secretKey === undefined || accessKey === settings.accessKey) return;

  call.account = settings.flavor.hasUsers ? findAccount(store, accessKey) : undefined;
  if (call.account === undefined || call.account.isDisabled) {
    throw new S3Error("InvalidAccessKeyId", "The access key ID is not this server's.");
  }
}

/** Returns the secret of the access key that has been checked; nothing if no signature is checked. */
function secretOf({ account, settings }: Call): string | undefined {
  return account?.secretKey ?? settings.secretKey;
}

/** Checks a credential, `KEY/DATE/REGION/s3/aws4_request`, and returns its scope. */
function readCredential(call: Call, text: string, timestamp: string, code: S3ErrorCode): string {
  const { accessKey, scope, service } = CREDENTIAL.exec(text)?.groups ?? {};
  if (accessKey === undefined || scope === undefined) {
    throw new S3Error(code, "The credential must be KEY/YYYYMMDD/REGION/s3/aws4_request.");
  }
  if (service !== "s3") throw notImplemented(`the service ${service}, only s3`);
  if (!timestamp.startsWith(scope.slice(0, 8))) {
    throw new S3Error(code, "The date of the credential is not that of X-Amz-Date.");
  }

  checkAccessKey(call, accessKey);
  return scope;
}

function parseTimestamp(text: string): number {
  const iso = text.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/, "$1-$2-$3T$4:$5:$6Z");
  return iso === text ? NaN : Date.parse(iso);
}

/** Without this check, whoever has a presigned URL could add an ACL or a source to copy from. */
function refuseUnsignedHeaders({ headers, query }: Call, { headerNames }: Claim): void {
  const unsigned = [...headers.keys()].filter((name) =>
    (name === "host" || name.startsWith("x-amz-")) && !headerNames.includes(name) &&
    name !== "x-amz-content-sha256" && query.get(name) !== headers.get(name)
  );
  if (unsigned.length === 0) return;
  throw new S3Error(
    "AccessDenied",
    "There were headers present in the request which were not signed",
    {
      HeadersNotSigned: unsigned.join(", "),
    },
  );
}

function verify(call: Call, claim: Claim, secretKey: string): void {
  refuseUnsignedHeaders(call, claim);
  const { method } = call;
  const { scope, timestamp, payloadHash } = claim;
  const query = call.queryPairs.filter(([name]) => name !== "X-Amz-Signature");
  const headers = claim.headerNames.map((name) => [name, call.headers.get(name) ?? ""] as const);
  const canonicalFor = (path: string) =>
    canonicalRequest({ method, path, query, headers, payloadHash });
  const matches = (text: string) => isSame(sign(secretKey, scope, text), claim.signature);

  const canonical = canonicalFor(encodePath(decode(call.path)));
  const text = stringToSign(timestamp, scope, canonical);
  if (matches(text)) return;

  // Some clients sign the path as they send it, and some sign in UTF-8 what they send in Latin-1.
  if (matches(stringToSign(timestamp, scope, canonicalFor(call.path)))) return;
  if (matches(stringToSign(timestamp, scope, canonical, "utf8"))) return;
  throw mismatch({ StringToSign: text, CanonicalRequest: canonical });
}

/** Each signature covers the one before it, so that chunks cannot be dropped or exchanged. */
function chunkVerifier({ scope, timestamp, signature }: Claim, secretKey: string): ChunkVerifier {
  let previous = signature;
  const check = (kind: string, hashes: string, given: string | undefined): void => {
    const text = `${ALGORITHM}-${kind}\n${timestamp}\n${scope}\n${previous}\n${hashes}`;
    previous = sign(secretKey, scope, text);
    if (!isSame(previous, given)) throw mismatch();
  };
  return {
    chunk: (sha256, given) => check("PAYLOAD", `${EMPTY_SHA256}\n${sha256}`, given),
    trailer: (sha256, given) => check("TRAILER", sha256, given),
  };
}

/** Returns the time at which a request was signed, as `X-Amz-Date` has it. */
function checkDate({ headers, store }: Call): string {
  const stated = headers.get("x-amz-date");
  const timeMs = stated === undefined
    ? Date.parse(headers.get("date") ?? "")
    : parseTimestamp(stated);
  if (Number.isNaN(timeMs)) {
    throw new S3Error("AccessDenied", "A signed request needs a valid Date or x-amz-date.");
  }

  // A test that moves the server's clock does not move that of its SDK.
  const isNear = (nowMs: number) => Math.abs(nowMs - timeMs) <= MAX_SKEW_MS;
  if (isNear(systemClock.now()) || isNear(store.clock.now())) return stated ?? timestampOf(timeMs);
  throw new S3Error("RequestTimeTooSkewed", "The request's time is too far from the server's.", {
    RequestTime: timestampOf(timeMs),
    ServerTime: isoTime(store.clock.now()),
  });
}

function checkHeader(call: Call, authorization: string): void {
  if (!authorization.startsWith(`${ALGORITHM} `)) {
    throw new S3Error(
      "InvalidRequest",
      `Authorization must use Signature Version 4, ${ALGORITHM}.`,
    );
  }
  const { credential, names, signature } = AUTHORIZATION.exec(authorization)?.groups ?? {};
  if (credential === undefined || names === undefined || signature === undefined) {
    const message = "Authorization must have Credential, SignedHeaders and Signature.";
    throw new S3Error("AuthorizationHeaderMalformed", message);
  }

  const timestamp = checkDate(call);
  const scope = readCredential(call, credential, timestamp, "AuthorizationHeaderMalformed");
  const payloadHash = call.headers.get("x-amz-content-sha256");
  if (payloadHash === undefined) {
    throw new S3Error("InvalidRequest", "A signed request needs the header x-amz-content-sha256.");
  }

  const claim = { scope, timestamp, headerNames: names.split(";"), signature, payloadHash };
  const secretKey = secretOf(call)!;
  verify(call, claim, secretKey);
  if (payloadHash.startsWith("STREAMING-AWS4")) {
    call.chunkVerifier = chunkVerifier(claim, secretKey);
  }
}

function checkExpiry({ store, settings }: Call, expiresMs: number): void {
  const nowMs = store.clock.now();
  if (nowMs <= expiresMs || !settings.flavor.expiresUrls) return;
  throw new S3Error("AccessDenied", "Request has expired", {
    Expires: isoTime(expiresMs),
    ServerTime: isoTime(nowMs),
  });
}

function checkPresigned(call: Call): void {
  const code = "AuthorizationQueryParametersError";
  const required = (name: string): string => {
    const value = call.query.get(name);
    if (value === undefined) throw new S3Error(code, `A presigned URL needs ${name}.`);
    return value;
  };

  if (required("X-Amz-Algorithm") !== ALGORITHM) {
    throw new S3Error(code, `X-Amz-Algorithm must be ${ALGORITHM}.`);
  }
  const timestamp = required("X-Amz-Date");
  const signedMs = parseTimestamp(timestamp);
  if (Number.isNaN(signedMs)) throw new S3Error(code, "X-Amz-Date must be YYYYMMDDTHHMMSSZ.");
  const seconds = required("X-Amz-Expires");
  if (!/^\d+$/.test(seconds) || Number(seconds) > MAX_EXPIRES_SECONDS) {
    throw new S3Error(code, `X-Amz-Expires must be from 0 to ${MAX_EXPIRES_SECONDS} seconds.`);
  }

  const claim: Claim = {
    scope: readCredential(call, required("X-Amz-Credential"), timestamp, code),
    timestamp,
    headerNames: required("X-Amz-SignedHeaders").split(";"),
    signature: required("X-Amz-Signature"),
    payloadHash: call.query.get("X-Amz-Content-Sha256") ?? UNSIGNED_PAYLOAD,
  };
  checkExpiry(call, signedMs + Number(seconds) * 1_000);

  const secretKey = secretOf(call);
  if (secretKey === undefined) return;
  if (signedMs > Math.max(systemClock.now(), call.store.clock.now()) + MAX_SKEW_MS) {
    throw new S3Error("AccessDenied", "Request is not valid yet");
  }
  verify(call, claim, secretKey);
  // That header need not be signed, so it must not switch the check of the body off.
  if (claim.payloadHash !== UNSIGNED_PAYLOAD) {
    call.headers.set("x-amz-content-sha256", claim.payloadHash);
  }
}

function verifyVersion2(secretKey: string, text: string, signature: string | undefined): void {
  const expected = createHmac("sha1", secretKey).update(text).digest("base64");
  if (!isSame(expected, signature)) throw mismatch({ StringToSign: text });
}

function checkPresignedVersion2(call: Call): void {
  const { query, headers } = call;
  const expires = query.get("Expires") ?? "";
  if (!/^\d{1,12}$/.test(expires) || !query.has("Signature")) {
    throw new S3Error("AccessDenied", "A presigned URL needs Signature and Expires.");
  }
  checkAccessKey(call, query.get("AWSAccessKeyId")!);
  checkExpiry(call, Number(expires) * 1_000);
  const secretKey = secretOf(call);
  if (secretKey === undefined) return;

  const byName = ([left]: [string, string], [right]: [string, string]) => left < right ? -1 : 1;
  const inQuery = call.queryPairs.map(([name, value]) => [name.toLowerCase(), value] as const);
  const amzNames = inQuery.map(([name]) => name).filter((name) => name.startsWith("x-amz-"));
  if (new Set(amzNames).size < amzNames.length) {
    throw new S3Error("InvalidArgument", "A presigned URL must not repeat an x-amz- parameter.");
  }

  const amzLines = [...new Map([...inQuery, ...headers])]
    .filter(([name]) => name.startsWith("x-amz-")).sort(byName)
    .map(([name, value]) => `${name}:${value}`);
  const subresources = [...query].filter(([name]) => SUBRESOURCE.test(name)).sort(byName)
    .map(([name, value]) => value === "" ? name : `${name}=${value}`).join("&");
  const path = call.isVirtualHosted ? `/${call.bucketName}${call.path}` : call.path;

  const lines = [
    call.method,
    headers.get("content-md5") ?? "",
    headers.get("content-type") ?? "",
    expires,
    ...amzLines,
    subresources === "" ? path : `${path}?${subresources}`,
  ];
  verifyVersion2(secretKey, lines.join("\n"), query.get("Signature"));
}

/**
 * Presigners move `x-amz-*` fields to the query. A checksum there is left alone, as S3 does: the
 * SDK for JavaScript adds that of an empty body to every URL.
 */
function adoptQueryFields({ queryPairs, headers }: Call): void {
  for (const [given, value] of queryPairs) {
    const name = given.toLowerCase();
    const isChecksum = /^x-amz-(?:sdk-checksum|checksum-(?:crc|sha))/.test(name);
    if (!name.startsWith("x-amz-") || isChecksum || headers.has(name)) continue;
    headers.set(name, Buffer.from(value).toString("latin1"));
  }
}

/**
 * Checks the signature of a request, if it has one, and sets `isOwner` or `account`.
 *
 * @throws {S3Error} If the signature is malformed, wrong or has expired.
 */
export function authenticate(call: Call): void {
  const { query, settings: { secretKey } } = call;
  const authorization = call.headers.get("authorization") || undefined;
  const isPresigned = query.has("X-Amz-Algorithm") || query.has("X-Amz-Signature");
  const isVersion2 = query.has("AWSAccessKeyId");
  if (authorization !== undefined && (isPresigned || isVersion2)) {
    throw new S3Error("InvalidArgument", "A presigned URL must be used without Authorization.");
  }

  if (isPresigned) checkPresigned(call);
  else if (isVersion2) checkPresignedVersion2(call);
  else if (authorization && secretKey !== undefined) checkHeader(call, authorization);

  const isSigned = isPresigned || isVersion2 || authorization !== undefined;
  call.isOwner = secretKey === undefined || (isSigned && call.account === undefined);
  adoptQueryFields(call);
}

/** Checks the signature of a form's policy, if it has one, and sets `isOwner` or `account`. */
export function authenticateForm(call: Call, fields: ReadonlyMap<string, string>): void {
  const signs = ["x-amz-credential", "x-amz-signature", "awsaccesskeyid", "signature"];
  if (!signs.some((name) => fields.has(name))) return;
  const required = (name: string): string => {
    const value = fields.get(name);
    if (value === undefined) throw new S3Error("InvalidArgument", `A signed form needs ${name}.`);
    return value;
  };

  const policy = required("policy");
  if (fields.has("awsaccesskeyid") || fields.has("signature")) {
    const signature = required("signature");
    checkAccessKey(call, required("awsaccesskeyid"));
    const secretKey = secretOf(call);
    if (secretKey !== undefined) verifyVersion2(secretKey, policy, signature);
  } else {
    if (required("x-amz-algorithm") !== ALGORITHM) {
      throw new S3Error("InvalidArgument", `x-amz-algorithm must be ${ALGORITHM}.`);
    }
    const signature = required("x-amz-signature");
    const credential = required("x-amz-credential");
    const scope = readCredential(call, credential, required("x-amz-date"), "InvalidArgument");
    const secretKey = secretOf(call);
    if (secretKey !== undefined && !isSame(sign(secretKey, scope, policy), signature)) {
      throw mismatch();
    }
  }
  call.isOwner = call.account === undefined;
}
