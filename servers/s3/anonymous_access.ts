/** The rights that `mc anonymous set` and Bitnami's `MINIO_DEFAULT_BUCKETS` give to everybody. */
import { ARN, POLICY_VERSION } from "./_policy.ts";
import { matchesWildcard } from "./_wildcard.ts";

/** The names of the levels. `public` is both `download` and `upload`. */
export const ANONYMOUS_LEVELS: readonly string[] = [
  "none",
  "private",
  "download",
  "upload",
  "public",
];

const UPLOAD_ACTIONS = [
  "s3:PutObject",
  "s3:DeleteObject",
  "s3:AbortMultipartUpload",
  "s3:ListMultipartUploadParts",
];

/** A statement of a policy that the server has accepted. */
interface Statement {
  readonly Effect: string;
  readonly Principal: unknown;
  readonly Action: readonly string[];
  readonly Resource: readonly string[];
  readonly Condition?: Record<string, Record<string, string | string[]>> | undefined;
}

function statementsOf(policy = "{}"): Statement[] {
  return [JSON.parse(policy).Statement ?? []].flat().map((statement) => ({
    ...statement,
    Action: [statement.Action ?? []].flat(),
    Resource: [statement.Resource ?? []].flat(),
  }));
}

function isPublic({ Effect, Principal }: Statement): boolean {
  return Effect === "Allow" && JSON.stringify(Principal ?? "").includes('"*"');
}

/** Returns the prefix to which a statement limits listings; it is empty if there is none. */
function listedPrefix({ Condition = {} }: Statement): string {
  return Object.values(Condition).flatMap(Object.values).join().replace(/\*$/, "");
}

/** Returns what is left of a statement when everybody loses some actions on one resource. */
function revoke(statement: Statement, arn: string, actions: readonly string[]): Statement[] {
  const Action = statement.Action.filter((action) => !actions.includes(action));
  const isAffected = isPublic(statement) && statement.Resource.includes(arn) &&
    Action.length < statement.Action.length;
  if (!isAffected) return [statement];

  // An action on objects means nothing for the bucket, and the other way round.
  const others = statement.Resource.filter((other) => other !== arn);
  const revoked = statement.Action.filter((action) => actions.includes(action));
  const sameKind = others.filter((other) => other.includes("/") === arn.includes("/"));
  return [{ ...statement, Action }, { ...statement, Action: revoked, Resource: sameKind }]
    .filter(({ Action, Resource }) => Action.length > 0 && Resource.length > 0);
}

function withoutLevel(before: Statement[], bucketArn: string, prefix: string): Statement[] {
  const statements = before
    .flatMap((each) => revoke(each, `${bucketArn}/${prefix}*`, ["s3:GetObject", ...UPLOAD_ACTIONS]))
    .flatMap((each) =>
      listedPrefix(each) === prefix ? revoke(each, bucketArn, ["s3:ListBucket"]) : each
    );

  // The levels of all prefixes share these.
  const granted = statements.filter(isPublic).flatMap(({ Action }) => Action);
  const unused = granted.includes("s3:PutObject") ? [] : [
    "s3:ListBucketMultipartUploads",
    ...granted.includes("s3:GetObject") ? [] : ["s3:GetBucketLocation"],
  ];
  return statements.flatMap((each) => revoke(each, bucketArn, unused));
}

/**
 * Returns a bucket's policy with a level for the keys below a prefix; nothing if it would be empty.
 *
 * @param policy The policy so far. It loses the rights that a level can give for exactly that prefix.
 */
export function withAnonymousLevel(
  policy: string | undefined,
  bucket: string,
  prefix: string,
  level: string,
): string | undefined {
  const statements = withoutLevel(statementsOf(policy), ARN + bucket, prefix);
  const allow = (Action: string[], resource: string, Condition?: Statement["Condition"]) => {
    const Resource = [ARN + resource];
    statements.push({ Effect: "Allow", Principal: { AWS: ["*"] }, Action, Resource, Condition });
  };

  if (level === "download" || level === "public") {
    const listed = prefix === "" ? undefined : { StringEquals: { "s3:prefix": [prefix] } };
    allow(["s3:GetBucketLocation"], bucket);
    allow(["s3:ListBucket"], bucket, listed);
    allow(["s3:GetObject"], `${bucket}/${prefix}*`);
  }
  if (level === "upload" || level === "public") {
    allow(["s3:GetBucketLocation", "s3:ListBucketMultipartUploads"], bucket);
    allow(UPLOAD_ACTIONS, `${bucket}/${prefix}*`);
  }

  // A set-up runs at each start, and must not make the policy grow.
  const Statement = [...new Map(statements.map((each) => [JSON.stringify(each), each])).values()];
  return Statement.length === 0
    ? undefined
    : JSON.stringify({ Version: POLICY_VERSION, Statement });
}

/** Returns the level of the keys below a prefix, or `custom` if the policy amounts to none. */
export function anonymousLevelOf(
  policy: string | undefined,
  bucket: string,
  prefix: string,
): string {
  if (policy === undefined) return "private";
  const statements = statementsOf(policy).filter(isPublic);
  const grants = (resource: string, ...actions: string[]) =>
    actions.every((action) =>
      statements.some(({ Action, Resource }) =>
        Action.includes(action) && Resource.some((arn) => matchesWildcard(arn, ARN + resource))
      )
    );

  const objects = `${bucket}/${prefix}`;
  const canDownload = grants(objects, "s3:GetObject") &&
    grants(bucket, "s3:GetBucketLocation", "s3:ListBucket");
  const canUpload = grants(objects, ...UPLOAD_ACTIONS) &&
    grants(bucket, "s3:GetBucketLocation", "s3:ListBucketMultipartUploads");
  if (canDownload) return canUpload ? "public" : "download";
  return canUpload ? "upload" : "custom";
}

/** Returns the prefixes for which a policy gives rights to everybody. */
export function anonymousPrefixes(policy: string | undefined, bucket: string): string[] {
  const start = `${ARN}${bucket}/`;
  const arns = statementsOf(policy).filter(isPublic).flatMap(({ Resource }) => Resource);
  return [...new Set(arns)].filter((arn) => arn.startsWith(start))
    .map((arn) => arn.slice(start.length).replace(/\*$/, ""));
}
