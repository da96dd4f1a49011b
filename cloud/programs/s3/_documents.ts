/** S3's documents as the command lines have them: JSON, and the AWS CLI's shorthand syntax. */
import { tryParseJson } from "../../../_internal/is_json.ts";
import { isRecord } from "../../../_internal/records.ts";
import { writeXml, type XmlElement, type XmlValue } from "../../../servers/s3/internal.ts";
import { Failure } from "../errors.ts";
import { AWS_EXIT } from "./aws_syntax.ts";

const MAX_DEPTH = 12;

/** The lists of JSON, each with the element that XML repeats. */
const REPEATED: ReadonlyMap<string, string> = new Map([
  ...["AllowedHeader", "AllowedMethod", "AllowedOrigin", "CORSRule", "DeleteMarker", "Error"],
  ...["ExposeHeader", "NoncurrentVersionTransition", "Object", "Rule", "Tag", "Transition"],
  "Version",
].map((name) => [`${name}s`, name]));
const LISTS = ["CommonPrefixes", "Contents", "Deleted"];
/** The elements whose children are the items of a list, each with its name in JSON. */
const WRAPPERS: Readonly<Record<string, string>> = {
  AccessControlList: "Grants",
  Buckets: "Buckets",
  TagSet: "TagSet",
};
const NUMBER = /Days|Size|^(?:KeyCount|MaxAgeSeconds|MaxKeys|NewerNoncurrentVersions)$/;
const BOOLEAN = /^Is[A-Z]|Public|DeleteMarker$|Enabled$/;

function invalid(reason: string): Failure {
  return new Failure(`cannot read the argument: ${reason}`, AWS_EXIT.argument);
}

/** Reads `Name=value,List=[{Name=value}]` (AWS CLI User Guide, "Using shorthand syntax"). */
class Shorthand {
  #rest: string;

  constructor(text: string) {
    this.#rest = text;
  }

  read(): Record<string, unknown> {
    const members = this.#members(0);
    this.#expect(/^$/);
    return members;
  }

  #take(pattern: RegExp): string | undefined {
    this.#rest = this.#rest.trimStart();
    const text = pattern.exec(this.#rest)?.[0];
    this.#rest = this.#rest.slice(text?.length ?? 0);
    return text;
  }

  #expect(pattern: RegExp): string {
    const text = this.#take(pattern);
    if (text === undefined) throw invalid(`its syntax is wrong at "${this.#rest}"`);
    return text;
  }

  #members(depth: number): Record<string, unknown> {
    const members: [string, unknown][] = [];
    do {
      const name = this.#expect(/^[\w.:/#-]+/);
      this.#expect(/^=/);
      members.push([name, this.#value(depth + 1)]);
    } while (this.#take(/^,/));
    return Object.fromEntries(members);
  }

  #value(depth: number): unknown {
    if (depth > MAX_DEPTH) throw invalid("it is nested too deeply");
    if (this.#take(/^\{\s*\}/)) return {};
    if (this.#take(/^\[\s*\]/)) return [];

    if (this.#take(/^\{/)) {
      const members = this.#members(depth);
      this.#expect(/^\}/);
      return members;
    }
    if (this.#take(/^\[/)) {
      const items = [this.#value(depth + 1)];
      while (this.#take(/^,/)) items.push(this.#value(depth + 1));
      this.#expect(/^\]/);
      return items;
    }
    return this.#take(/^(?:"[^"]*"|'[^']*')/)?.slice(1, -1) ?? this.#expect(/^[^,\]}]*/).trim();
  }
}

/** Reads a structure in JSON or in shorthand. */
export function parseStructure(text: string): Record<string, unknown> {
  if (!/^\s*[{[]/.test(text)) return new Shorthand(text).read();

  const value = tryParseJson(text);
  if (!isRecord(value)) throw invalid("it is not a JSON object");
  return value;
}

function xmlValueOf(value: unknown, depth: number): XmlValue {
  if (depth > MAX_DEPTH) throw invalid("it is nested too deeply");
  if (Array.isArray(value)) return value.map((item) => xmlValueOf(item, depth + 1));
  if (!isRecord(value)) return (value ?? undefined) as XmlValue;

  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => {
      if (!/^[A-Z]\w*$/.test(name)) throw invalid(`${name} is not a parameter`);
      const contents = xmlValueOf(member, depth + 1);
      if (name === "TagSet") return [name, { Tag: contents }];
      if (name === "MFADelete") return ["MfaDelete", contents];
      return [REPEATED.get(name) ?? name, contents];
    }),
  );
}

export function toXml(root: string, value: unknown): string {
  return writeXml(root, xmlValueOf(value, 0));
}

/** Returns the list in JSON of which an element is an item, if it is one. */
function listNameOf({ name }: XmlElement, parent: XmlElement): string | undefined {
  if (parent.name === "Filter" || parent.name === "Deleted") return undefined;
  if (LISTS.includes(name)) return name;
  return REPEATED.has(`${name}s`) ? `${name}s` : undefined;
}

function jsonValueOf(element: XmlElement): unknown {
  const { name, text, children } = element;
  if (Object.hasOwn(WRAPPERS, name)) return children.map(jsonValueOf);
  if (children.length > 0 || name === "Filter") return fromXml(element);
  if (NUMBER.test(name)) return Number(text);
  return BOOLEAN.test(name) ? text.toLowerCase() === "true" : text;
}

export function fromXml(element: XmlElement): Record<string, unknown> {
  const members: Record<string, unknown> = {};
  for (const child of element.children) {
    const list = listNameOf(child, element);
    if (list === undefined) members[WRAPPERS[child.name] ?? child.name] = jsonValueOf(child);
    else ((members[list] ??= []) as unknown[]).push(jsonValueOf(child));
  }

  // XML has the type in an attribute.
  if (element.name === "Grantee") members["Type"] = "URI" in members ? "Group" : "CanonicalUser";
  return members;
}
