/**
 * The field of Elasticsearch's completion suggester. Each input is one term, so that a prefix finds all
 * that a suggestion needs without reading a document:
 *
 *     term := analyzed input  NUL  JSON of [input, weight, contexts]
 */
import { isContainer } from "../_exact_json.ts";
import type { FieldInfo } from "../_field_info.ts";
import { textsAt } from "../_json.ts";
import type { Analyzer } from "../analysis/analyzer.ts";
import { geohashOf, listOfPoints, parsePoint } from "./geo.ts";

/** A way to narrow suggestions: by a category, or with a `precision` by the geohash of a point. */
export interface CompletionContext {
  name: string;
  /** The field from which the values come, beside those of the input. */
  path?: string;
  precision?: number;
}

export interface CompletionSettings {
  maxInputLength: number;
  preservesSeparators: boolean;
  preservesGaps: boolean;
  contexts: CompletionContext[];
}

export type CompletionEntry = [input: string, weight: number, contexts: Record<string, string[]>];

const SEPARATOR = "\x1f";
/** Synonyms multiply the ways in which an input is analyzed. */
const MAX_FORMS = 64;

/** Returns each way to read a text, as its tokens in a row. */
export function completionForms(field: FieldInfo, analyzer: Analyzer, text: string): string[] {
  const { preservesSeparators, preservesGaps } = field.definition.completion as CompletionSettings;
  const separator = preservesSeparators ? SEPARATOR : "";
  const endingAt = new Map<number, string[]>([[0, [""]]]);
  let end = 0;
  analyzer.analyze(text, (term, position, _start, _end, length) => {
    const gap = preservesGaps && !endingAt.has(position) ? separator.repeat(position - end) : "";
    if (!endingAt.has(position)) {
      endingAt.set(
        position,
        endingAt.get(end)!.map((form) => form + gap),
      );
    }
    const forms = endingAt.get(position)!.map((form) => form + term + separator);
    end = Math.max(end, position + length);
    const known = endingAt.get(position + length) ?? [];
    endingAt.set(position + length, [...known, ...forms].slice(0, MAX_FORMS));
  });
  return endingAt.get(end)!.map((form) => form.slice(0, form.length - separator.length));
}

function contextValues({ precision }: CompletionContext, given: unknown): string[] {
  if (precision === undefined) return textsAt(given, "");
  return listOfPoints(given).flatMap((value) => parsePoint(value) ?? []).map((point) =>
    geohashOf(point, precision)
  );
}

/** Returns the terms of a text, or of `{ input, weight, contexts }`; undefined if it is neither. */
export function completionTerms(
  field: FieldInfo,
  value: unknown,
  document: unknown,
): string[] | undefined {
  const settings = field.definition.completion as CompletionSettings;
  const { input, weight = 1, contexts = {}, ...rest } = isContainer(value)
    ? value as Record<string, unknown>
    : { input: value } as Record<string, unknown>;
  const given = Object(contexts) as Record<string, unknown>;
  const isKnown = (key: string): boolean => settings.contexts.some(({ name }) => name === key);
  const isWeight = /^\d+$/.test(`${weight}`) && Number(weight) < 2 ** 31;
  if (!isWeight || Object.keys(rest).length > 0 || !Object.keys(given).every(isKnown)) {
    return undefined;
  }
  const found = settings.contexts.map((context): [string, string[]] => {
    const inDocument = context.path?.split(".").reduce((part, key) => Object(part)[key], document);
    return [
      context.name,
      [given[context.name], inDocument].flatMap((one) => contextValues(context, one)),
    ];
  });
  if (found.length > 0 && found.every(([, values]) => values.length === 0)) return undefined;
  return textsAt(input, "").filter((text) => text.trim() !== "").flatMap((whole) => {
    const text = whole.slice(0, settings.maxInputLength).toWellFormed();
    const entry: CompletionEntry = [text, Number(weight), Object.fromEntries(found)];
    return completionForms(field, field.analyzer!, text).map((form) =>
      `${form}\0${JSON.stringify(entry)}`
    );
  });
}

export function readCompletionTerm(term: string): [form: string, entry: CompletionEntry] {
  const at = term.lastIndexOf("\0");
  return [term.slice(0, at), JSON.parse(term.slice(at + 1))];
}
