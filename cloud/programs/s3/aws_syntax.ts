/** The commands and options of `aws`. They are apart from it, so that checking a script loads no client. */
import { getopt, type Options, type OptionTable } from "../_getopt.ts";
import { Failure, Unsupported } from "../errors.ts";
import { wordsOf } from "./syntax.ts";

/** The exit codes of version 2 of the AWS CLI, beside 0 and 1. */
export const AWS_EXIT = { argument: 252, configuration: 253, refusal: 254, other: 255 } as const;

/** A command line that lacks a part. Version 1 exits with 2 for that, and with 255 in place of the other codes. */
export class IncompleteCall extends Failure {
  constructor(message: string) {
    super(message, AWS_EXIT.argument);
  }
}

export function checkOperands(command: string, operands: readonly string[], count: number): void {
  const message = `wrong arguments for ${command}: ${operands.join(" ")}`;
  if (operands.length < count) throw new IncompleteCall(message);
  if (operands.length > count) throw new Failure(message, AWS_EXIT.argument);
}

// deno-fmt-ignore
const GLOBAL_OPTIONS = [
  "endpoint-url=", "region=", "profile=", "output=", "query=", "color=", "cli-connect-timeout=",
  "cli-read-timeout=", "debug", "no-cli-pager", "no-sign-request", "no-verify-ssl",
];

/** The options that become header fields. */
export const HEADER_OPTIONS: Readonly<Record<string, string>> = {
  "acl": "x-amz-acl",
  "cache-control": "cache-control",
  "content-disposition": "content-disposition",
  "content-encoding": "content-encoding",
  "content-language": "content-language",
  "content-type": "content-type",
  "copy-source": "x-amz-copy-source",
  "metadata-directive": "x-amz-metadata-directive",
  "object-ownership": "x-amz-object-ownership",
  "storage-class": "x-amz-storage-class",
  "tagging": "x-amz-tagging",
};
// deno-fmt-ignore
const DESCRIPTION = [
  "acl=", "cache-control=", "content-disposition=", "content-encoding=", "content-language=",
  "content-type=", "metadata=", "storage-class=",
];
const SELECTION = ["dryrun", "exclude=", "include=", "only-show-errors", "quiet"];
const TRANSFER = [...DESCRIPTION, ...SELECTION, "follow-symlinks", "no-progress"];
const LISTING = ["prefix=", "delimiter=", "max-keys="];

/** An operation of `aws s3api`. */
export interface ApiOperation {
  readonly method: string;
  readonly target: "server" | "bucket" | "object";
  readonly query?: Readonly<Record<string, string>>;
  /** Its options, beside those of the target and the document. */
  readonly options?: readonly string[];
  /** The option that holds the request's document, and the root element of that. */
  readonly document?: { readonly option: string; readonly root: string };
  /** The root element of the response. */
  readonly result?: string;
}

/** Returns the operations that write and read a setting, and the one that deletes it. */
function setting(
  name: string,
  subresource: string,
  document: { option: string; root: string },
  deletion: string | null = `delete-${name}`,
): Record<string, ApiOperation> {
  const target = name.startsWith("object-") ? "object" : "bucket";
  const query = { [subresource]: "" };
  return {
    [`put-${name}`]: { method: "PUT", target, query, document },
    [`get-${name}`]: { method: "GET", target, query, result: document.root },
    ...deletion && { [deletion]: { method: "DELETE", target, query } },
  };
}

function listing(query: Record<string, string>, result: string): ApiOperation {
  return { method: "GET", target: "bucket", query, options: LISTING, result };
}

const ACL = { acl: "" };
const POLICY = { policy: "" };
const TAGGING = { option: "tagging", root: "Tagging" };
const LIFECYCLE = { option: "lifecycle-configuration", root: "LifecycleConfiguration" };
const VERSIONING = { option: "versioning-configuration", root: "VersioningConfiguration" };

export const API_OPERATIONS: Readonly<Record<string, ApiOperation>> = {
  "list-buckets": { method: "GET", target: "server", result: "ListAllMyBucketsResult" },
  "create-bucket": {
    method: "PUT",
    target: "bucket",
    options: ["acl=", "object-ownership=", "no-object-lock-enabled-for-bucket"],
    document: { option: "create-bucket-configuration", root: "CreateBucketConfiguration" },
  },
  "head-bucket": { method: "HEAD", target: "bucket" },
  "delete-bucket": { method: "DELETE", target: "bucket" },
  "get-bucket-location": {
    method: "GET",
    target: "bucket",
    query: { location: "" },
    result: "LocationConstraint",
  },
  "put-bucket-acl": { method: "PUT", target: "bucket", query: ACL, options: ["acl="] },
  "get-bucket-acl": { method: "GET", target: "bucket", query: ACL, result: "AccessControlPolicy" },
  "put-bucket-policy": { method: "PUT", target: "bucket", query: POLICY, options: ["policy="] },
  "get-bucket-policy": { method: "GET", target: "bucket", query: POLICY },
  "delete-bucket-policy": { method: "DELETE", target: "bucket", query: POLICY },
  ...setting("bucket-cors", "cors", { option: "cors-configuration", root: "CORSConfiguration" }),
  ...setting("bucket-tagging", "tagging", TAGGING),
  ...setting("bucket-versioning", "versioning", VERSIONING, null),
  ...setting("bucket-lifecycle", "lifecycle", LIFECYCLE),
  ...setting("bucket-lifecycle-configuration", "lifecycle", LIFECYCLE, null),
  ...setting("bucket-encryption", "encryption", {
    option: "server-side-encryption-configuration",
    root: "ServerSideEncryptionConfiguration",
  }),
  ...setting("bucket-ownership-controls", "ownershipControls", {
    option: "ownership-controls",
    root: "OwnershipControls",
  }),
  ...setting("public-access-block", "publicAccessBlock", {
    option: "public-access-block-configuration",
    root: "PublicAccessBlockConfiguration",
  }),

  "list-objects": listing({}, "ListBucketResult"),
  "list-objects-v2": listing({ "list-type": "2" }, "ListBucketResult"),
  "list-object-versions": listing({ versions: "" }, "ListVersionsResult"),
  "put-object": {
    method: "PUT",
    target: "object",
    options: [...DESCRIPTION, "body=", "content-length=", "tagging="],
  },
  "copy-object": {
    method: "PUT",
    target: "object",
    options: [...DESCRIPTION, "copy-source=", "metadata-directive="],
    result: "CopyObjectResult",
  },
  "get-object": { method: "GET", target: "object", options: ["version-id="] },
  "head-object": { method: "HEAD", target: "object", options: ["version-id="] },
  "delete-object": { method: "DELETE", target: "object", options: ["version-id="] },
  "delete-objects": {
    method: "POST",
    target: "bucket",
    query: { delete: "" },
    document: { option: "delete", root: "Delete" },
    result: "DeleteResult",
  },
  "put-object-acl": { method: "PUT", target: "object", query: ACL, options: ["acl="] },
  "get-object-acl": { method: "GET", target: "object", query: ACL, result: "AccessControlPolicy" },
  ...setting("object-tagging", "tagging", TAGGING),
};

const TARGET_OPTIONS = { server: [], bucket: ["bucket="], object: ["bucket=", "key="] };

function optionsOf({ target, options = [], document }: ApiOperation): string[] {
  return [...TARGET_OPTIONS[target], ...options, ...document ? [`${document.option}=`] : []];
}

/** The options of each command. */
const COMMANDS: ReadonlyMap<string, readonly string[]> = new Map([
  ["configure get", []],
  ["configure list", []],
  ["configure set", []],
  ["s3 cp", [...TRANSFER, "recursive"]],
  ["s3 ls", ["human-readable", "recursive", "summarize"]],
  ["s3 mb", []],
  ["s3 mv", [...TRANSFER, "recursive"]],
  ["s3 rb", ["force"]],
  ["s3 rm", [...SELECTION, "recursive"]],
  ["s3 sync", [...TRANSFER, "delete", "exact-timestamps"]],
  ["s3api wait", TARGET_OPTIONS.object],
  ...Object.entries(API_OPERATIONS)
    .map(([name, operation]): [string, string[]] => [`s3api ${name}`, optionsOf(operation)]),
]);

/** A call of `aws`, taken apart. */
export interface AwsCall {
  /** `s3`, `s3api` or `configure`; empty for `--version`. */
  readonly group: string;
  readonly command: string;
  readonly operands: readonly string[];
  readonly options: Options<string>;
}

function tableOf(options: readonly string[]): OptionTable {
  return Object.fromEntries([...GLOBAL_OPTIONS, ...options].map((key) => [key, ""]));
}

/** @throws {Unsupported} For a command or an option that `aws` lacks here. */
export function readAwsCall(program: string, args: readonly string[]): AwsCall {
  const [group = "", command = ""] = wordsOf(args, tableOf([]));
  const name = `${program} ${group} ${command}`.trim();
  const known = args.join() === "--version" ? ["version"] : COMMANDS.get(`${group} ${command}`);
  if (known === undefined) throw new Unsupported(name);

  const options = getopt({ name, args }, tableOf(known));
  return { group, command, operands: options.operands.slice(2), options };
}

/**
 * @param unknown Stands for an argument that is known only when the script runs.
 * @throws {Unsupported} For a command or an option that `aws` lacks here.
 */
export function checkAwsCall(program: string, args: readonly string[], unknown: string): void {
  // Before the command, such an argument is an option: `--endpoint-url=$URL`.
  const words = wordsOf(args, tableOf([]));
  const start = words.findIndex((word) => word !== unknown);
  if (words.length > 0 && (start < 0 || words[start + 1] === unknown)) return;
  readAwsCall(program, start > 0 ? args.slice(args.indexOf(words[start]!)) : args);
}
