/** The policies of buckets and of users (IAM User Guide, "IAM JSON policy reference"). */
import { tryParseJson } from "../../_internal/is_json.ts";
import type { Flavor } from "./_flavors.ts";
import { matchesWildcard } from "./_wildcard.ts";
import { notImplemented, S3Error } from "./s3_error.ts";

export const POLICY_VERSION = "2012-10-17";
export const ARN = "arn:aws:s3:::";
const MAX_POLICY_LENGTH = 20 * 1024;
const ELEMENTS = ["Sid", "Effect", "Principal", "Action", "Resource", "Condition"];
const USER_VARIABLE = "${aws:username}";

/** The actions that MinIO knows. Amazon has more of both kinds. */
// deno-fmt-ignore
const OBJECT_ACTIONS = [
  "AbortMultipartUpload", "BypassGovernanceRetention", "DeleteObject", "DeleteObjectTagging",
  "DeleteObjectVersion", "DeleteObjectVersionTagging", "GetObject", "GetObjectAttributes",
  "GetObjectLegalHold", "GetObjectRetention", "GetObjectTagging", "GetObjectVersion",
  "GetObjectVersionAttributes", "GetObjectVersionForReplication", "GetObjectVersionTagging",
  "ListMultipartUploadParts", "PutObject", "PutObjectFanOut", "PutObjectLegalHold",
  "PutObjectRetention", "PutObjectTagging", "PutObjectVersionTagging", "ReplicateDelete",
  "ReplicateObject", "ReplicateTags", "ResetBucketReplicationState", "RestoreObject",
].map((name) => `s3:${name}`);
// deno-fmt-ignore
const BUCKET_ACTIONS = [
  "CreateBucket", "DeleteBucket", "DeleteBucketCors", "DeleteBucketPolicy", "ForceDeleteBucket",
  "GetBucketLocation", "GetBucketPolicyStatus", "HeadBucket", "ListAllMyBuckets", "ListBucket",
  "ListBucketMultipartUploads", "ListBucketVersions", "ListenBucketNotification", "ListenNotification",
  ...[
    "BucketCors", "BucketNotification", "BucketObjectLockConfiguration", "BucketPolicy", "BucketTagging",
    "BucketVersioning", "EncryptionConfiguration", "LifecycleConfiguration", "ReplicationConfiguration",
  ].flatMap((setting) => [`Get${setting}`, `Put${setting}`]),
].map((name) => `s3:${name}`);

/** A statement, whose lists match if any of their patterns does. */
export interface Statement {
  readonly effect: "Allow" | "Deny";
  /** Whether its principal is `*`. */
  readonly isForAll: boolean;
  readonly actions: readonly string[];
  /** ARNs, or `*`. MinIO's administrative actions need none. */
  readonly resources: readonly string[];
  /** The tests of a listing's prefix, which must all hold. */
  readonly conditions: readonly ((prefix: string) => boolean)[];
}

/** The request about which a policy is asked. */
export interface Attempt {
  /** Such as `s3:GetObject`. */
  readonly action: string;
  /** A further name of the action, which counts only for `Deny`. */
  readonly deniedAs?: string | undefined;
  /** The names of its target, of which one must match: `BUCKET` or `BUCKET/KEY`. It may have no target. */
  readonly resources?: readonly string[];
  /** The prefix of a listing. */
  readonly prefix?: string | undefined;
}

function malformed(reason: string): S3Error {
  return new S3Error("MalformedPolicy", `Cannot use the policy: ${reason}.`);
}

function objectOf(value: unknown, what: string): Record<string, unknown> {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  if (!isObject) throw malformed(`${what} must be an object`);
  return value as Record<string, unknown>;
}

function stringsOf(value: unknown, what: string): string[] {
  const list = [value].flat();
  if (list.length === 0 || !list.every((item) => typeof item === "string")) {
    throw malformed(`${what} must be a string or a list of strings`);
  }
  if (list.some((item) => item.includes("${"))) throw notImplemented("variables in policies");
  return list;
}

function isEverybody(principal: unknown): boolean {
  if (principal === "*") return true;
  const { AWS } = objectOf(principal, 'Principal, unless it is "*",');
  return AWS !== undefined && stringsOf(AWS, "Principal").includes("*");
}

function readConditions(value: unknown): Statement["conditions"] {
  return Object.entries(objectOf(value, "Condition")).flatMap(([operator, keys]) =>
    Object.entries(objectOf(keys, operator)).map(([key, values]) => {
      if (key.toLowerCase() !== "s3:prefix" || !/^String(?:Equals|Like)$/.test(operator)) {
        throw notImplemented(`the policy condition ${operator} on ${key}`);
      }

      const patterns = stringsOf(values, key);
      return operator === "StringEquals"
        ? (prefix: string) => patterns.includes(prefix)
        : (prefix: string) => patterns.some((pattern) => matchesWildcard(pattern, prefix));
    })
  );
}

function readStatement(value: unknown, needsPrincipal: boolean): Statement {
  const statement = objectOf(value, "a statement");
  for (const name of Object.keys(statement)) {
    if (/^Not(?:Principal|Action|Resource)$/.test(name)) {
      throw notImplemented(`${name} in policies`);
    }
    if (!ELEMENTS.includes(name)) throw malformed(`${name} is not an element of a statement`);
  }

  const { Effect: effect, Principal, Action, Resource, Condition = {} } = statement;
  if (effect !== "Allow" && effect !== "Deny") throw malformed("Effect must be Allow or Deny");
  const actions = stringsOf(Action, "Action");
  return {
    effect,
    isForAll: needsPrincipal && isEverybody(Principal),
    actions,
    resources: actions.every(isAdministrative) ? [] : stringsOf(Resource, "Resource"),
    conditions: readConditions(Condition),
  };
}

function isAdministrative(action: string): boolean {
  return /^(?:admin|kms|sts):/.test(action);
}

function documentOf(text: string): Record<string, unknown> {
  return objectOf(tryParseJson(text), "its JSON");
}

/**
 * Reads the policy of a bucket, or with a name that of a user.
 *
 * @throws {S3Error} `MalformedPolicy`, or `NotImplemented` with the name of what it cannot enforce.
 */
export function parsePolicy(text: string, user?: string): Statement[] {
  const filled = user === undefined
    ? text
    : text.replaceAll(USER_VARIABLE, () => JSON.stringify(user).slice(1, -1));
  return [documentOf(filled).Statement].flat()
    .map((statement) => readStatement(statement, user === undefined));
}

function checkLength(text: string): void {
  if (text.length > MAX_POLICY_LENGTH) throw malformed(`it is over ${MAX_POLICY_LENGTH} bytes`);
}

function checkMinioSyntax(text: string, statements: readonly Statement[]): void {
  if (documentOf(text).Version !== POLICY_VERSION) {
    throw malformed(`its Version must be ${POLICY_VERSION}`);
  }

  const other = statements.flatMap(({ resources }) => resources).find((arn) =>
    !arn.startsWith(ARN)
  );
  if (other !== undefined) throw malformed(`the Resource ${other} must begin with ${ARN}`);
}

function matchesAny(pattern: string, names: readonly string[]): boolean {
  return names.some((name) => matchesWildcard(pattern, name));
}

/** Tells whether a statement has a resource of the kind that one of its actions needs. */
function hasResourceFor(action: string, { resources }: Statement, { access }: Flavor): boolean {
  const hasObjects = resources.some((arn) => /[/*]/.test(arn));
  const hasBucket = resources.some((arn) => !arn.includes("/"));

  // MinIO takes all that is not an action on objects for one on the bucket, even a misspelling.
  if (access === "minio") return matchesAny(action, OBJECT_ACTIONS) ? hasObjects : hasBucket;
  return hasObjects || !OBJECT_ACTIONS.includes(action);
}

function checkBucketStatement(statement: Statement, bucket: string, flavor: Flavor): void {
  const { isForAll, actions, resources, conditions } = statement;
  if (!isForAll && flavor.access === "amazon") {
    throw notImplemented('a Principal other than "*" in policies');
  }

  for (const arn of resources) {
    const name = arn === "*" ? arn : arn.startsWith(ARN) ? arn.slice(ARN.length) : "";
    if (!matchesWildcard(name.split("/")[0]!, bucket)) {
      throw malformed(`the Resource ${arn} is not in the bucket ${bucket}`);
    }
  }
  for (const action of actions) {
    if (!/^(?:\*$|s3:)/i.test(action)) throw malformed("each Action must begin with s3:");
    if (!hasResourceFor(action, statement, flavor)) {
      throw malformed(`the Action ${action} applies to no Resource of its statement`);
    }
    if (flavor.access === "minio" && conditions.length > 0 && OBJECT_ACTIONS.includes(action)) {
      throw malformed(`the Action ${action} has no s3:prefix`);
    }
  }
}

/** Checks a bucket's new policy. Stored ones are only parsed, since they may be another flavor's. */
export function checkBucketPolicy(text: string, bucket: string, flavor: Flavor): void {
  checkLength(text);
  if (flavor.access === "none") return void documentOf(text);

  const statements = parsePolicy(text);
  if (flavor.access === "minio") checkMinioSyntax(text, statements);
  for (const statement of statements) checkBucketStatement(statement, bucket, flavor);
}

/** Checks a new policy for MinIO's users. */
export function checkUserPolicy(text: string): void {
  checkLength(text);
  const statements = parsePolicy(text, "user");
  checkMinioSyntax(text, statements);

  const unknown = statements.flatMap(({ actions }) => actions).find((action) =>
    !isAdministrative(action) && !matchesAny(action, [...OBJECT_ACTIONS, ...BUCKET_ACTIONS])
  );
  if (unknown !== undefined) throw malformed(`there is no Action ${unknown}`);
}

/** Returns the effect of a policy on an attempt, if it has any. `Deny` wins. */
export function effectOf(statements: Statement[], attempt: Attempt): "Allow" | "Deny" | undefined {
  const { prefix } = attempt;
  const action = attempt.action.toLowerCase();
  const names = { Allow: [action], Deny: [action, attempt.deniedAs?.toLowerCase() ?? action] };
  const arns = attempt.resources?.map((name) => ARN + name);
  const effects = statements.filter(({ effect, actions, resources, conditions }) =>
    actions.some((pattern) => matchesAny(pattern.toLowerCase(), names[effect])) &&
    (arns === undefined
      ? actions.some(isAdministrative)
      : resources.some((pattern) => matchesAny(pattern, arns))) &&
    conditions.every((holds) => prefix !== undefined && holds(prefix))
  ).map(({ effect }) => effect);
  return effects.includes("Deny") ? "Deny" : effects[0];
}
