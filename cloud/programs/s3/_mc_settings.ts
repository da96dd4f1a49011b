/** The commands of `mc` for the settings of a bucket: `anonymous`, `cors`, `ilm`, `tag` and `version`. */
import { randomBytes } from "node:crypto";
import { tryParseJson } from "../../../_internal/is_json.ts";
import { isRecord } from "../../../_internal/records.ts";
import {
  ANONYMOUS_LEVELS,
  anonymousLevelOf,
  anonymousPrefixes,
  parseXml,
  withAnonymousLevel,
} from "../../../servers/s3/internal.ts";
import { openInput } from "../_process.ts";
import { decode } from "../_text.ts";
import { Failure } from "../errors.ts";
import { fromXml, toXml } from "./_documents.ts";
import { type McContext, report } from "./_output.ts";
import { Remote, unless } from "./_remote.ts";

const RULE_ID_LENGTH = 20;
const LETTERS = "abcdefghijklmnopqrstuvwxyz";

const CORS = { cors: "" };
const LIFECYCLE = { lifecycle: "" };
const POLICY = { policy: "" };
const TAGGING = { tagging: "" };
const VERSIONING = { versioning: "" };

/** The names that `anonymous list` has for the levels. */
const LISTED_LEVELS: Readonly<Record<string, string>> = {
  download: "readonly",
  upload: "writeonly",
  public: "readwrite",
};

type Rule = Record<string, unknown>;

function targetOf({ process, operands }: McContext, index = 0): Remote {
  return Remote.requireBucket(process, operands[index]!);
}

function bucketOf(context: McContext, index = 0): Remote {
  return targetOf(context, index).at("");
}

/** Reads a file, or standard input for `-`. */
export async function readInput({ process }: McContext, path: string): Promise<string> {
  return decode(await openInput(process, path).readAll());
}

function policyOf(target: Remote): Promise<string | undefined> {
  return unless("NoSuchBucketPolicy", target.at("").send("GET", { query: POLICY }));
}

async function reportLevel(context: McContext): Promise<void> {
  const path = context.operands.at(-1)!;
  const target = Remote.requireBucket(context.process, path);
  const permission = anonymousLevelOf(await policyOf(target), target.bucket, target.key);
  await report(context, `Anonymous access to \`${path}\` is \`${permission}\``, { permission });
}

async function setLevel(context: McContext): Promise<void> {
  const level = context.operands[0]!;
  if (!ANONYMOUS_LEVELS.includes(level)) {
    throw new Failure(`the level must be one of ${ANONYMOUS_LEVELS.join(", ")}`);
  }

  const target = targetOf(context, 1);
  const body = withAnonymousLevel(
    await policyOf(target),
    target.bucket,
    target.key.replace(/\*$/, ""),
    level,
  );
  await target.at("").send(body === undefined ? "DELETE" : "PUT", {
    query: POLICY,
    body: body ?? "",
  });
  await reportLevel(context);
}

async function listLevels(context: McContext): Promise<void> {
  const target = targetOf(context);
  const policy = await policyOf(target);
  for (const prefix of anonymousPrefixes(policy, target.bucket)) {
    const resource = `${target.bucket}/${prefix}*`;
    const allow = LISTED_LEVELS[anonymousLevelOf(policy, target.bucket, prefix)] ?? "none";
    if (prefix.startsWith(target.key)) {
      await report(context, `${resource} => ${allow}`, { resource, allow });
    }
  }
}

export async function setVersioning(bucket: Remote, Status: string): Promise<void> {
  await bucket.send("PUT", {
    query: VERSIONING,
    body: toXml("VersioningConfiguration", { Status }),
  });
}

async function versioning(context: McContext, change?: string): Promise<void> {
  const bucket = bucketOf(context);
  if (change !== undefined) await setVersioning(bucket, change);

  const status = change ??
    parseXml(await bucket.send("GET", { query: VERSIONING }), "VersioningConfiguration").textOf(
      "Status",
    ) ?? "";
  const state = status === "" ? "is un-versioned" : `versioning is ${status.toLowerCase()}`;
  await report(context, `${context.operands[0]} ${state}`, { versioning: { status } });
}

function tagsOf(text = ""): { Key: string; Value: string }[] {
  return Array.from(new URLSearchParams(text), ([Key, Value]) => ({ Key, Value }));
}

async function listTags(context: McContext): Promise<void> {
  const root = parseXml(await targetOf(context).send("GET", { query: TAGGING }), "Tagging");
  const tags = root.child("TagSet")!.children.map((
    tag,
  ) => [tag.textOf("Key"), tag.textOf("Value")]);
  await report(context, tags.map((tag) => tag.join(" : ")).join("\n"), {
    tagset: Object.fromEntries(tags),
  });
}

async function rulesOf(context: McContext): Promise<Rule[]> {
  const text = await bucketOf(context).send("GET", { query: LIFECYCLE });
  return fromXml(parseXml(text, "LifecycleConfiguration"))["Rules"] as Rule[];
}

async function saveRules(context: McContext, Rules: Rule[], id?: string): Promise<void> {
  const body = Rules.length === 0 ? "" : toXml("LifecycleConfiguration", { Rules });
  await bucketOf(context).send(body === "" ? "DELETE" : "PUT", { query: LIFECYCLE, body });
  await report(context, `Saved the lifecycle rules of ${context.operands[0]}.`, { id });
}

/** Returns a structure, unless none of its members has a value. */
function unlessEmpty(members: Rule): Rule | undefined {
  return Object.values(members).some((value) => value !== undefined) ? members : undefined;
}

/** It has no digits, since scripts search the list of rules for a number of days. */
function newRuleId(): string {
  return Array.from(randomBytes(RULE_ID_LENGTH), (byte) => LETTERS[byte % LETTERS.length]).join("");
}

async function addRule(context: McContext): Promise<void> {
  const { options } = context;
  const ID = options.get("id") ?? newRuleId();
  const Prefix = options.get("prefix") ?? (targetOf(context).key || undefined);
  const Tags = tagsOf(options.get("tags"));
  const removesMarkers = options.has("expire-delete-marker") ||
    options.has("expired-object-delete-marker");
  const rule = {
    Expiration: unlessEmpty({
      Days: options.get("expire-days") ?? options.get("expiry-days"),
      Date: options.get("expiry-date")?.concat("T00:00:00Z"),
      ExpiredObjectDeleteMarker: removesMarkers || undefined,
    }),
    ID,
    Filter: Tags.length > 0 ? { And: { Prefix, Tags } } : unlessEmpty({ Prefix }),
    NoncurrentVersionExpiration: unlessEmpty({
      NoncurrentDays: options.get("noncurrent-expire-days") ??
        options.get("noncurrentversion-expiration-days"),
      NewerNoncurrentVersions: options.get("noncurrent-expire-newer"),
    }),
    Status: "Enabled",
  };

  const before = await unless("NoSuchLifecycleConfiguration", rulesOf(context)) ?? [];
  await saveRules(context, [...before.filter((other) => other["ID"] !== ID), rule], ID);
}

async function removeRules(context: McContext): Promise<void> {
  const { options } = context;
  const id = options.get("id");
  if (id === undefined && !(options.has("all") && options.has("force"))) {
    throw new Failure("ilm rm needs --id, or --all and --force");
  }

  const before = await rulesOf(context);
  const kept = before.filter((rule) => id !== undefined && rule["ID"] !== id);
  if (kept.length === before.length) throw new Failure(`there is no rule ${id}`);
  await saveRules(context, kept, id);
}

async function importRules(context: McContext): Promise<void> {
  const rules = tryParseJson<{ Rules?: unknown } | null>(await readInput(context, "-"))?.Rules;
  if (!Array.isArray(rules) || rules.length === 0 || !rules.every(isRecord)) {
    throw new Failure("the input must be JSON with a list of Rules");
  }
  await saveRules(
    context,
    rules.map(({ Id, ...rule }) => Id === undefined ? rule : { ID: Id, ...rule }),
  );
}

async function showRules(context: McContext): Promise<void> {
  const config = { Rules: await rulesOf(context) };
  const lines = context.command === "ilm ls" ? config.Rules : [config];
  await report(context, lines.map((line) => JSON.stringify(line)).join("\n"), { config });
}

export const SETTING_COMMANDS = {
  "anonymous get": reportLevel,
  async "anonymous get-json"(context) {
    const anonymous = JSON.parse(await policyOf(targetOf(context)) ?? "{}");
    await report(context, JSON.stringify(anonymous), { anonymous });
  },
  "anonymous ls": listLevels,
  "anonymous set": setLevel,
  async "anonymous set-json"(context) {
    const body = await readInput(context, context.operands[0]!);
    await bucketOf(context, 1).send("PUT", { query: POLICY, body });
    await report(context, `Saved the policy of ${context.operands[1]}.`);
  },
  async "cors get"(context) {
    const cors = await unless(
      "NoSuchCORSConfiguration",
      bucketOf(context).send("GET", { query: CORS }),
    );
    await report(context, cors ?? "The bucket has no CORS rules.", { cors });
  },
  async "cors set"(context) {
    const body = await readInput(context, context.operands[1]!);
    await bucketOf(context).send("PUT", { query: CORS, body });
    await report(context, `Saved the CORS rules of ${context.operands[0]}.`);
  },
  "ilm add": addRule,
  "ilm export": showRules,
  "ilm import": importRules,
  "ilm ls": showRules,
  "ilm rm": removeRules,
  "tag ls": listTags,
  async "tag set"(context) {
    const body = toXml("Tagging", { TagSet: tagsOf(context.operands[1]) });
    await targetOf(context).send("PUT", { query: TAGGING, body });
    await report(context, `Saved the tags of ${context.operands[0]}.`);
  },
  "version enable": (context) => versioning(context, "Enabled"),
  "version info": (context) => versioning(context),
  "version suspend": (context) => versioning(context, "Suspended"),
} satisfies Record<string, (context: McContext) => Promise<void>>;
