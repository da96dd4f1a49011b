/** Lifecycle rules, and the expiry that they ask for (S3 User Guide, "Lifecycle configuration elements"). */
import { turnIfDue } from "../../_internal/event_loop.ts";
import type { Fields } from "./_call.ts";
import type { Flavor } from "./_flavors.ts";
import {
  type Bucket,
  KEYS,
  type LifecycleRule,
  scan,
  type Upload,
  type Version,
} from "./_records.ts";
import { encode } from "./_signing.ts";
import { malformedXml, parseXml, writeXml, XmlElement, type XmlValue } from "./_xml.ts";
import type { ObjectStore } from "./object_store.ts";
import { notImplemented, S3Error } from "./s3_error.ts";

export const DAY_MS = 86_400_000;
const MAX_RULES = 1_000;
const MAX_ID_LENGTH = 255;
/** The deletions of this many keys share one sync. */
const BATCH_KEYS = 256;

const TRANSITIONS = ["Transition", "NoncurrentVersionTransition"];
const ACTIONS = ["Expiration", "NoncurrentVersionExpiration", ...TRANSITIONS];
const ABORT = "AbortIncompleteMultipartUpload";
const CONDITIONS = ["Prefix", "Tag", "ObjectSizeGreaterThan", "ObjectSizeLessThan"];
const CHILDREN: Readonly<Record<string, readonly string[]>> = {
  Rule: ["ID", "Status", "Prefix", "Filter", ...ACTIONS, ABORT],
  Filter: [...CONDITIONS, "And"],
  And: CONDITIONS,
  Tag: ["Key", "Value"],
  Expiration: ["Days", "Date", "ExpiredObjectDeleteMarker"],
  NoncurrentVersionExpiration: ["NoncurrentDays", "NewerNoncurrentVersions"],
  [ABORT]: ["DaysAfterInitiation"],
};

/** A condition that is skipped would make a rule delete too much. */
function checkElements(element: XmlElement, flavor: Flavor): void {
  if (element.name in CHILDREN && element.text.trim() !== "") {
    throw malformedXml(`${element.name} cannot have text`);
  }

  for (const child of element.children) {
    if (!CHILDREN[element.name]?.includes(child.name)) {
      throw malformedXml(`${element.name} cannot have ${child.name}`);
    }
    if (!TRANSITIONS.includes(child.name)) checkElements(child, flavor);
    else if (flavor.expiresObjects) throw notImplemented(`${child.name} in lifecycle rules`);
  }
}

function integerOf(parent: XmlElement | undefined, name: string, least = 1): number | undefined {
  const text = parent?.textOf(name);
  if (text === undefined) return undefined;
  if (/^\d{1,15}$/.test(text) && Number(text) >= least) return Number(text);
  throw new S3Error("InvalidArgument", `${name} must be an integer of at least ${least}.`);
}

function readFilter(rule: XmlElement): LifecycleRule["filter"] {
  const outer = rule.child("Filter");
  const given = outer?.children.filter(({ text, children }) => text || children.length > 0) ?? [];
  if (given.length > 1) throw malformedXml("the conditions of a Filter must be within And");

  const filter = given[0]?.name === "And" ? given[0] : outer;
  return {
    prefix: filter?.textOf("Prefix") || rule.textOf("Prefix") || "",
    tags: filter?.all("Tag").map((tag) => [tag.textOf("Key") ?? "", tag.textOf("Value") ?? ""]) ??
      [],
    aboveBytes: integerOf(filter, "ObjectSizeGreaterThan", 0),
    belowBytes: integerOf(filter, "ObjectSizeLessThan"),
  };
}

function readRule(rule: XmlElement, flavor: Flavor): LifecycleRule {
  checkElements(rule, flavor);
  const status = rule.textOf("Status");
  if (status !== "Enabled" && status !== "Disabled") {
    throw malformedXml("the Status of a Rule must be Enabled or Disabled");
  }
  const actions = flavor.hasUploadRules ? [...ACTIONS, ABORT] : ACTIONS;
  if (!actions.some((name) => rule.child(name)?.children.length)) {
    throw new S3Error("InvalidRequest", `A lifecycle rule needs one of ${actions.join(", ")}.`);
  }

  const expiration = rule.child("Expiration");
  if (expiration && expiration.children.filter(({ text }) => text !== "false").length > 1) {
    throw malformedXml("an Expiration has one of Days, Date and ExpiredObjectDeleteMarker");
  }
  const date = expiration?.textOf("Date");
  const dateMs = date === undefined ? undefined : Date.parse(date);
  if (dateMs !== undefined && dateMs % DAY_MS !== 0) {
    throw new S3Error("InvalidArgument", "The Date of an Expiration must be at midnight UTC.");
  }

  const noncurrent = rule.child("NoncurrentVersionExpiration");
  return {
    id: rule.textOf("ID") ?? "",
    isEnabled: status === "Enabled",
    filter: readFilter(rule),
    days: integerOf(expiration, "Days"),
    dateMs,
    removesMarkers: expiration?.textOf("ExpiredObjectDeleteMarker") === "true",
    noncurrentDays: integerOf(noncurrent, "NoncurrentDays"),
    keptVersions: integerOf(noncurrent, "NewerNoncurrentVersions"),
    uploadDays: integerOf(rule.child(ABORT), "DaysAfterInitiation"),
  };
}

/** Reads a `LifecycleConfiguration`. */
export function readLifecycleRules(root: XmlElement, flavor: Flavor): LifecycleRule[] {
  const rules = root.all("Rule").map((rule) => readRule(rule, flavor));
  if (rules.length === 0 || rules.length > MAX_RULES) {
    throw malformedXml(`it must have 1 to ${MAX_RULES} elements Rule`);
  }

  const ids = rules.map(({ id }) => id).filter(Boolean);
  if (new Set(ids).size < ids.length) {
    throw new S3Error("InvalidArgument", "Two lifecycle rules have the same ID.");
  }
  if (ids.some((id) => id.length > MAX_ID_LENGTH)) {
    throw new S3Error(
      "InvalidArgument",
      `A rule's ID may have at most ${MAX_ID_LENGTH} characters.`,
    );
  }
  return rules;
}

function contentsOf({ text, children }: XmlElement): XmlValue {
  if (children.length === 0) return text;
  return { "": [text.trim(), ...children.map((child) => ({ [child.name]: contentsOf(child) }))] };
}

/** Gives a random ID to each rule of a `LifecycleConfiguration` that has none. */
export function withRuleIds(document: string): string {
  const root = parseXml(document, "LifecycleConfiguration");
  const unnamed = root.all("Rule").filter((rule) => !rule.textOf("ID"));
  if (unnamed.length === 0) return document;

  for (const rule of unnamed) {
    if (rule.child("ID") === undefined) rule.children.unshift(new XmlElement("ID"));
    rule.child("ID")!.text = crypto.randomUUID();
  }
  return writeXml(root.name, contentsOf(root));
}

function rulesFor(
  { lifecycle = [] }: Bucket,
  key: string,
  { tags = [], sizeBytes }: Pick<Version, "tags" | "sizeBytes">,
): LifecycleRule[] {
  return lifecycle.filter(({ isEnabled, filter }) =>
    isEnabled && key.startsWith(filter.prefix) &&
    sizeBytes > (filter.aboveBytes ?? -1) && sizeBytes < (filter.belowBytes ?? Infinity) &&
    filter.tags.every(([name, value]) => new Map(tags).get(name) === value)
  );
}

/** Returns the first midnight UTC after some days have passed; without days, never. */
function dueMs(startMs: number, days = Infinity): number {
  return (Math.floor(startMs / DAY_MS) + days + 1) * DAY_MS;
}

function expiryMs(rule: LifecycleRule, version: Version): number {
  return rule.dateMs ?? dueMs(version.modifiedMs, rule.days);
}

/** Returns the field that says when the newest version of a key expires, if it does. */
export function expirationHeader(bucket: Bucket, key: string, version: Version): Fields {
  const [first] = rulesFor(bucket, key, version)
    .map((rule) => ({ id: rule.id, date: new Date(expiryMs(rule, version)) }))
    .filter(({ date }) => !Number.isNaN(date.getTime()))
    .sort((left, right) => left.date.getTime() - right.date.getTime());
  if (first === undefined) return {};

  const id = encode(first.id.toWellFormed());
  return { "x-amz-expiration": `expiry-date="${first.date.toUTCString()}", rule-id="${id}"` };
}

/** Starts the deletions of a key's expired versions. Each takes effect at once. */
function* expireKey(
  store: ObjectStore,
  bucket: Bucket,
  key: string,
  newest: Version,
): Generator<Promise<unknown>> {
  const nowMs = store.clock.now();
  const older = bucket.versioning === undefined ? [] : [...store.older(bucket.name, key)];
  const expired = older.filter((version, index) => {
    const replacedMs = (older[index - 1] ?? newest).modifiedMs;
    return rulesFor(bucket, key, version).some(({ noncurrentDays, keptVersions }) =>
      noncurrentDays === undefined
        ? index >= (keptVersions ?? Infinity)
        : index >= (keptVersions ?? 0) && dueMs(replacedMs, noncurrentDays) <= nowMs
    );
  });
  for (const { versionId } of expired) yield store.deleteObject(bucket, key, versionId);

  const rules = rulesFor(bucket, key, newest);
  const isDue = rules.some((rule) => expiryMs(rule, newest) <= nowMs);
  if (!newest.isDeleteMarker) {
    if (isDue) yield store.deleteObject(bucket, key);
  } else if (
    expired.length === older.length && (isDue || rules.some((rule) => rule.removesMarkers))
  ) {
    yield store.deleteObject(bucket, key, newest.versionId);
  }
}

function* expireUploads(store: ObjectStore, bucket: Bucket): Generator<Promise<void>> {
  for (const [path, upload] of [...scan<Upload>(store.db, KEYS.uploads(bucket.name))]) {
    const key = path.split("\0")[0]!;
    const isDue = rulesFor(bucket, key, { sizeBytes: 0 })
      .some(({ uploadDays }) => dueMs(upload.createdMs, uploadDays) <= store.clock.now());
    if (isDue) yield store.abortUpload(bucket.name, key, upload.uploadId);
  }
}

/** Deletes all that has expired in a bucket. If it has rules, this costs a step for each version. */
export async function expireBucket(store: ObjectStore, name: string): Promise<void> {
  for (let after = "";;) {
    // Each batch is read and deleted in one tick, so no upload or change of the rules gets between.
    const bucket = store.findBucket(name);
    if (bucket?.lifecycle === undefined) return;
    const batch: [string, Version][] = [];
    for (const entry of scan<Version>(store.db, KEYS.newest(name, ""), after)) {
      if (batch.push(entry) === BATCH_KEYS) break;
    }
    if (batch.length === 0) return void await Promise.all(expireUploads(store, bucket));

    await Promise.all(batch.flatMap(([key, newest]) => [...expireKey(store, bucket, key, newest)]));
    await turnIfDue(batch.length);
    after = batch.at(-1)![0];
  }
}
