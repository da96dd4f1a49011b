/** The processors of ingest pipelines. */
import { Buffer, isUtf8 } from "node:buffer";
import { dateParser, datePrinter } from "../../_dates.ts";
import { copyExact, isContainer, JsonNumber, stringifyExact } from "../../_exact_json.ts";
import { CHARACTER_BYTES, requireRoom } from "../../_room.ts";
import { Parameters } from "../../analysis/parameters.ts";
import { matchesOf, readReplacement, replaceMatches } from "../../analysis/patterns.ts";
import { Failure, illegal } from "../_failure.ts";
import { compileDissect, compileGrok, type Extractor, regexpOf } from "./_grok.ts";
import { compareValues, jsonValue } from "../_hits.ts";
import type { IngestDocument } from "./_ingest_document.ts";
import { compileMustache } from "../_mustache.ts";
import { dictionary, own, parseObject, type Reader } from "../_reader.ts";

export type Processor = (document: IngestDocument) => void;

const DATE_FORMATS: Readonly<Record<string, string>> = {
  ISO8601: "iso8601",
  UNIX: "epoch_second",
  UNIX_MS: "epoch_millis",
};

/** Returns the function that fills in the `{{fields}}` of a value's strings. */
export function template(value: unknown): (document: IngestDocument) => unknown {
  if (typeof value === "string" && value.includes("{{")) {
    const fill = compileMustache(value, false);
    return ({ fields }) => fill({ ...fields, _source: fields });
  }
  if (!isContainer(value)) return () => value;
  const parts = Object.entries(value).map(([name, one]) => [name, template(one)] as const);
  return (document) =>
    Array.isArray(value)
      ? parts.map(([, make]) => make(document))
      : dictionary(parts.map(([name, make]) => [name, make(document)]));
}

function required(reader: Reader, name: string): string {
  return reader.string(name) ?? reader.missing(name);
}

/** Makes a processor that works on the value of `field`, unless that may be missing and is. */
export function onValue(
  reader: Reader,
  use: (value: unknown, document: IngestDocument, field: string) => void,
): Processor {
  const name = template(required(reader, "field"));
  const mayLack = reader.boolean("ignore_missing");
  return (document) => {
    const field = `${name(document)}`;
    const value = document.get(field) ?? undefined;
    if (value !== undefined) use(value, document, field);
    else if (!mayLack) throw illegal(`field [${field}] not present as part of path [${field}]`);
  };
}

function transform(
  reader: Reader,
  change: (value: unknown) => unknown,
  usualTarget?: string,
): Processor {
  const target = reader.string("target_field") ?? usualTarget;
  return onValue(reader, (value, document, field) => document.set(target ?? field, change(value)));
}

function asText(value: unknown): string {
  if (typeof value === "string") return value;
  throw illegal(`the value [${stringifyExact(value).slice(0, 60)}] is not a string`);
}

function asList(value: unknown): unknown[] {
  if (Array.isArray(value)) return value;
  throw illegal(`the value [${stringifyExact(value).slice(0, 60)}] is not a list`);
}

function eachText(reader: Reader, change: (text: string) => string): Processor {
  const one = (value: unknown) => change(asText(value));
  return transform(reader, (value) => Array.isArray(value) ? value.map(one) : one(value));
}

function convert(value: unknown, type: string): unknown {
  if (Array.isArray(value)) return value.map((one) => convert(one, type));
  const text = isContainer(value) ? stringifyExact(value) : `${value}`;
  const allows = (types: RegExp) => type === "auto" || types.test(type);
  if (type === "string") return text;
  if (allows(/boolean/) && /^(?:true|false)$/i.test(text)) return text.toLowerCase() === "true";
  if (allows(/int|long/) && /^[-+]?\d{1,19}$/.test(text)) return new JsonNumber(`${BigInt(text)}`);
  if (allows(/float|double/) && /^[-+]?[\d.]/.test(text) && Number.isFinite(Number(text))) {
    return jsonValue(Number(text), "double");
  }
  if (type === "auto") return value;
  throw illegal(`unable to convert [${text}] to ${type}`);
}

function extracting(reader: Reader, extractors: Extractor[]): Processor {
  return onValue(reader, (value, document) => {
    for (const extract of extractors) {
      const found = extract(asText(value));
      for (const { name, value, type = "string" } of found ?? []) {
        document.set(name, convert(value, type));
      }
      if (found) return;
    }
    throw illegal(`Provided ${reader.owner} expressions do not match field value: [${value}]`);
  });
}

export const PROCESSORS: Readonly<Record<string, (reader: Reader) => Processor>> = {
  set(reader) {
    const name = template(required(reader, "field"));
    const from = reader.string("copy_from");
    const make = template(from ?? reader.any("value") ?? reader.missing("value"));
    const overrides = reader.boolean("override") ?? true;
    const skipsEmpty = reader.boolean("ignore_empty_value");
    return (document) => {
      const field = `${name(document)}`;
      const value = from === undefined ? make(document) : document.get(from);
      if ((!overrides && document.get(field) != null) || (skipsEmpty && (value ?? "") === "")) {
        return;
      }
      if (value === undefined) {
        throw illegal(`field [${from}] not present as part of path [${from}]`);
      }
      if (from !== undefined) requireRoom(CHARACTER_BYTES * stringifyExact(value).length);
      document.set(field, from === undefined ? value : copyExact(value));
    };
  },
  append(reader) {
    const field = required(reader, "field");
    const make = template(reader.list("value") ?? reader.missing("value"));
    const repeats = reader.boolean("allow_duplicates") ?? true;
    return (document) => {
      const values: unknown[] = [document.get(field) ?? []].flat();
      for (const value of asList(make(document))) {
        if (repeats || !values.includes(value)) values.push(value);
      }
      document.set(field, values);
    };
  },
  remove(reader) {
    const make = template(reader.strings("field") ?? reader.missing("field"));
    const mayLack = reader.boolean("ignore_missing");
    return (document) => {
      for (const field of make(document) as string[]) {
        if (!mayLack && document.get(field) === undefined) {
          throw illegal(`field [${field}] doesn't exist`);
        }
        document.remove(field);
      }
    };
  },
  rename(reader) {
    const name = template(required(reader, "target_field"));
    const overrides = reader.boolean("override");
    return onValue(reader, (value, document, field) => {
      const target = `${name(document)}`;
      if (!overrides && document.get(target) !== undefined) {
        throw illegal(`field [${target}] already exists`);
      }
      document.remove(field);
      document.set(target, value);
    });
  },
  convert(reader) {
    const type =
      reader.choice("type", "integer", "long", "float", "double", "string", "boolean", "auto") ??
        reader.missing("type");
    return transform(reader, (value) => convert(value, type));
  },
  lowercase: (reader) => eachText(reader, (text) => text.toLowerCase()),
  uppercase: (reader) => eachText(reader, (text) => text.toUpperCase()),
  trim: (reader) => eachText(reader, (text) => text.trim()),
  gsub(reader) {
    const pattern = regexpOf(required(reader, "pattern"));
    const given = { replacement: required(reader, "replacement") };
    const replacement = readReplacement(new Parameters("the processor [gsub]", given), pattern);
    return eachText(reader, (text) => {
      requireRoom(CHARACTER_BYTES * text.length * (1 + given.replacement.length));
      return replaceMatches(pattern, text, replacement);
    });
  },
  split(reader) {
    const separator = regexpOf(required(reader, "separator"));
    const keepsTrailing = reader.boolean("preserve_trailing");
    return transform(reader, (value) => {
      const text = asText(value);
      const cuts = [...matchesOf(separator, text)].filter(({ end }) => end > 0);
      const parts = [...cuts, undefined].map((cut, at) =>
        text.slice(cuts[at - 1]?.end, cut?.start)
      );
      while (!keepsTrailing && cuts.length > 0 && parts.at(-1) === "") parts.pop();
      return parts;
    });
  },
  join(reader) {
    const separator = required(reader, "separator");
    return transform(reader, (value) => asList(value).join(separator));
  },
  sort(reader) {
    const sign = reader.choice("order", "asc", "desc") === "desc" ? -1 : 1;
    return transform(
      reader,
      (value) => (asList(value) as string[]).toSorted((a, b) => sign * compareValues(a, b)),
    );
  },
  date(reader) {
    const formats = reader.strings("formats") ?? reader.missing("formats");
    const parsers = formats.map((format) => dateParser(own(DATE_FORMATS, format) ?? format));
    const timeZone = reader.string("timezone");
    const print = datePrinter(
      reader.string("output_format") ?? "yyyy-MM-dd'T'HH:mm:ss.SSSXXX",
      timeZone,
    );
    reader.choice("locale", "english", "en", "en-us", "en_us", "root");
    return transform(reader, (value) => {
      const ms = parsers.map((parse) => parse(`${value}`, { timeZone })).find((ms) =>
        !Number.isNaN(ms)
      );
      if (ms === undefined) throw illegal(`unable to parse date [${value}]`);
      return print(ms);
    }, "@timestamp");
  },
  json(reader) {
    const parse = (value: unknown) => parseObject(`{"value":${asText(value)}}`).value;
    if (!reader.boolean("add_to_root")) return transform(reader, parse);
    return onValue(reader, (value, { fields }) => {
      Object.defineProperties(fields, Object.getOwnPropertyDescriptors(parseObject(asText(value))));
    });
  },
  grok(reader) {
    const definitions = reader.object("pattern_definitions") ?? {};
    const patterns = reader.strings("patterns") ?? reader.missing("patterns");
    reader.choice("ecs_compatibility", "disabled");
    return extracting(reader, patterns.map((pattern) => compileGrok(pattern, definitions)));
  },
  dissect: (reader) =>
    extracting(reader, [
      compileDissect(required(reader, "pattern"), reader.string("append_separator") ?? ""),
    ]),
  attachment(reader) {
    const most = reader.integer("indexed_chars", -1) ?? 100_000;
    const removed = reader.boolean("remove_binary") ? required(reader, "field") : undefined;
    const extract = transform(reader, (value) => {
      const bytes = Buffer.from(asText(value), "base64");
      if (
        !isUtf8(bytes) || bytes.includes(0) ||
        /^(?:%PDF|\{\\rtf)/.test(bytes.toString("latin1", 0, 5))
      ) {
        throw new Failure(
          400,
          "parse_exception",
          "Error parsing document: only plain text is supported",
        );
      }
      const text = bytes.toString().slice(0, most < 0 ? undefined : most);
      return {
        content_type: "text/plain; charset=UTF-8",
        content: text.trim(),
        content_length: text.length,
      };
    }, "attachment");
    return (document) => {
      extract(document);
      if (removed) document.remove(removed);
    };
  },
  fail(reader) {
    const message = template(required(reader, "message"));
    return (document) => {
      throw new Failure(400, "fail_processor_exception", `${message(document)}`);
    };
  },
  drop: () => (document) => {
    document.isDropped = true;
  },
};
