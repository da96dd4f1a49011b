/** `aws s3api`, whose commands are each one operation of the API. */
import { sleep } from "../../../_internal/time.ts";
import { encodePath, parseXml } from "../../../servers/s3/internal.ts";
import type { Process } from "../_process.ts";
import { decode } from "../_text.ts";
import { Failure } from "../errors.ts";
import { fromXml, parseStructure, toXml } from "./_documents.ts";
import { compileQuery } from "./_jmespath.ts";
import { awsFormat } from "./_output.ts";
import { type Fields, LocalPlace } from "./_place.ts";
import { readText, Refusal, type Remote, type RequestParts } from "./_remote.ts";
import {
  API_OPERATIONS,
  type ApiOperation,
  AWS_EXIT,
  type AwsCall,
  checkOperands,
  HEADER_OPTIONS,
  IncompleteCall,
} from "./aws_syntax.ts";

/** The original asks 20 times, five seconds apart. */
const WAIT = { attempts: 400, intervalMs: 250 };
const METADATA_PREFIX = "x-amz-meta-";

/** The options that become parameters of the URL. */
const QUERY_OPTIONS: Fields = {
  "delimiter": "delimiter",
  "max-keys": "max-keys",
  "prefix": "prefix",
  "version-id": "versionId",
};
/** The members of a result that come from header fields. */
const RESULT_FIELDS: Fields = {
  Location: "location",
  BucketRegion: "x-amz-bucket-region",
  Expiration: "x-amz-expiration",
  ETag: "etag",
  VersionId: "x-amz-version-id",
  CacheControl: "cache-control",
  ContentDisposition: "content-disposition",
  ContentEncoding: "content-encoding",
  ContentLanguage: "content-language",
  StorageClass: "x-amz-storage-class",
};
/** The documents that a result has as a member, instead of their contents. */
const NAMED_RESULTS = [
  "CopyObjectResult",
  "OwnershipControls",
  "PublicAccessBlockConfiguration",
  "ServerSideEncryptionConfiguration",
];
const LISTED = ["Contents", "Version", "DeleteMarker", "CommonPrefixes"];

/** A call of `aws`, with the server and the settings that apply to it. */
export interface AwsContext extends AwsCall {
  readonly process: Process;
  readonly server: Remote;
  readonly region: string | undefined;
  readonly output: string;
}

/** Describes a failure. Scripts search this text for the code. */
export function describeFailure(error: Failure): string {
  return error instanceof Refusal
    ? `An error occurred (${error.code}): ${error.message}`
    : error.message;
}

/** Returns the value of an option, which `file://` takes from a file. */
function required({ process, options }: AwsContext, name: string): string {
  const value = options.get(name);
  if (!value) throw new IncompleteCall(`--${name} is required`);

  const path = /^fileb?:\/\/(.*)/s.exec(value)?.[1];
  if (path === undefined) return value;
  if (!process.files.stat(path)) {
    throw new Failure(`${path}: No such file or directory`, AWS_EXIT.argument);
  }
  return decode(process.files.read(path));
}

function renameOptions({ options }: AwsCall, names: Fields): Record<string, string> {
  const given = options.given.filter(([option]) => Object.hasOwn(names, option));
  return Object.fromEntries(given.map(([option, value]) => [names[option], value]));
}

/** Returns the header fields that the options of a call ask for. */
export function headersOf(context: AwsContext): Fields {
  const headers = renameOptions(context, HEADER_OPTIONS);
  if (context.command.endsWith("-tagging")) delete headers["x-amz-tagging"];
  if (context.command === "copy-object") {
    const source = required(context, "copy-source");
    headers["x-amz-copy-source"] = source.replace(/^.*?(?=\?versionId=|$)/s, encodePath);
  }

  if (!context.options.has("metadata")) return headers;
  for (const [name, value] of Object.entries(parseStructure(required(context, "metadata")))) {
    headers[METADATA_PREFIX + name.toLowerCase()] = String(value);
  }
  return headers;
}

function targetOf(context: AwsContext, kind: string): Remote {
  if (kind === "server") return context.server;
  const bucket = required(context, "bucket");
  if (!/^[\w.-]+$/.test(bucket)) {
    throw new Failure(`"${bucket}" is not the name of a bucket`, AWS_EXIT.argument);
  }
  return context.server.at(kind === "object" ? required(context, "key") : "", bucket);
}

function requestOf(context: AwsContext, operation: ApiOperation): RequestParts {
  const { command, options, process } = context;
  const { document } = operation;
  const query = { ...operation.query, ...renameOptions(context, QUERY_OPTIONS) };
  const headers = headersOf(context);

  if (command === "put-bucket-policy") return { query, body: required(context, "policy") };
  if (document && (command !== "create-bucket" || options.has(document.option))) {
    const structure = parseStructure(required(context, document.option));
    return { query, headers, body: toXml(document.root, structure) };
  }

  const path = options.get("body");
  if (path === undefined) return { query, headers };
  const file = new LocalPlace(process.files, path);
  if (!file.isFile()) throw new Failure(`--body ${path} is not a file`, AWS_EXIT.argument);
  const { body, headers: { "content-length": length } } = file.read();
  return { query, headers: { ...headers, "content-length": length! }, body };
}

function membersOf(headers: Fields): object {
  const present = Object.entries(RESULT_FIELDS).filter(([, field]) => field in headers);
  return Object.fromEntries(present.map(([member, field]) => [member, headers[field]]));
}

function describeObject(headers: Fields): object {
  const metadata = Object.entries(headers).filter(([name]) => name.startsWith(METADATA_PREFIX))
    .map(([name, value]) => [name.slice(METADATA_PREFIX.length), value]);
  return {
    LastModified: new Date(headers["last-modified"]!).toISOString(),
    ContentLength: Number(headers["content-length"]),
    ...membersOf(headers),
    ContentType: headers["content-type"],
    Metadata: Object.fromEntries(metadata),
  };
}

/** Joins the pages of a listing, without the members that describe one page. */
async function listAll(bucket: Remote, query: Fields): Promise<object> {
  const pages = await Array.fromAsync(bucket.pages(query));
  const entries = pages.flatMap(({ children }) => children.splice(0));
  const whole = pages[0]!;
  for (const entry of entries) if (LISTED.includes(entry.name)) whole.children.push(entry);
  return fromXml(whole);
}

async function invoke(context: AwsContext, operation: ApiOperation): Promise<object> {
  const { command, operands, options, process } = context;
  const target = targetOf(context, operation.target);
  const request = requestOf(context, operation);
  if (command.startsWith("list-object") && !options.has("max-keys")) {
    return await listAll(target, request.query!);
  }

  const response = await target.open(operation.method, request);
  if (command === "get-object") {
    await new LocalPlace(process.files, operands[0]!).write(response);
    return describeObject(response.headers);
  }
  const text = await readText(response);
  if (command === "head-object") return describeObject(response.headers);
  if (command === "get-bucket-policy") return { Policy: text };
  if (operation.result === undefined) return membersOf(response.headers);

  const root = parseXml(text, operation.result);
  if (command === "get-bucket-location") return { LocationConstraint: root.text || null };
  return NAMED_RESULTS.includes(root.name) ? { [root.name]: fromXml(root) } : fromXml(root);
}

async function wait(context: AwsContext): Promise<void> {
  const { operands: [waiter = ""], process: { signal } } = context;
  const { kind, not } = /^(?<kind>bucket|object)(?<not>-not)?-exists$/.exec(waiter)?.groups ?? {};
  if (kind === undefined) throw new IncompleteCall(`there is no waiter ${waiter}`);

  const target = targetOf(context, kind);
  for (let attempt = 0; attempt < WAIT.attempts; attempt++) {
    const isMissing = await target.head() === undefined;
    if (isMissing === (not !== undefined)) return;
    await sleep(WAIT.intervalMs, { signal });
    signal.throwIfAborted();
  }
  throw new Failure(`the waiter ${waiter} has given up`, AWS_EXIT.other);
}

export async function s3api(context: AwsContext): Promise<void> {
  const { command, operands, options, process } = context;
  if (command === "wait") return await wait(context);
  checkOperands(command, operands, command === "get-object" ? 1 : 0);

  const query = compileQuery(options.get("query") ?? "@");
  const format = awsFormat(context.output);
  const result = query(await invoke(context, API_OPERATIONS[command]!));
  if (JSON.stringify(result) !== "{}") await process.stdout.write(format(result));
}
