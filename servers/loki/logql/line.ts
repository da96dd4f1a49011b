import { detach } from "../../../_internal/detach.ts";
import { getLabel, NO_LABELS } from "../../series/internal.ts";
import { decodeMetadata, type Entry } from "../storage/entry.ts";

export const ERROR_LABEL = "__error__", ERROR_DETAILS_LABEL = "__error_details__";

/** A line on its way through a pipeline. */
export class Line {
  text: string;
  /** The length of all that templates have made for it. */
  formattedLength = 0;
  #labels: Map<string, string> | undefined;
  /** The names that parsers have set. The first value of each stays. */
  #extracted: Set<string> | undefined;
  /** Names and values in turn, once the labels have been made. */
  #metadata = NO_LABELS;

  constructor(readonly entry: Entry) {
    this.text = entry.line;
  }

  /** Whether its labels are known to be just those of its stream. */
  get isPlain(): boolean {
    return this.#labels === undefined && this.entry.metadata === "";
  }

  /** The labels of the stream, the metadata and the extracted fields. Stages change them in place. */
  get labels(): Map<string, string> {
    if (this.#labels) return this.#labels;
    const labels = this.#labels = new Map<string, string>(), own = this.entry.stream.labels;
    for (let i = 0; i < own.length; i += 2) labels.set(own[i]!, own[i + 1]!);
    const metadata = this.#metadata = decodeMetadata(this.entry.metadata);
    for (let i = 0; i < metadata.length; i += 2) {
      labels.set(this.#freeName(metadata[i]!), metadata[i + 1]!);
    }
    return labels;
  }

  #freeName(name: string): string {
    return getLabel(this.entry.stream.labels, name) === "" ? name : `${name}_extracted`;
  }

  get(name: string): string | undefined {
    return this.isPlain
      ? getLabel(this.entry.stream.labels, name) || undefined
      : this.labels.get(name);
  }

  /** Adds a parser's field. One that has the name of a label or of metadata gets the suffix `_extracted`. */
  extract(name: string, value: string): void {
    const extracted = this.#extracted ??= new Set();
    if (extracted.has(name)) return;
    if (value !== "") extracted.add(name);
    const { labels } = this, isMetadata = getLabel(this.#metadata, name) !== "" && labels.has(name);
    labels.set(isMetadata ? `${name}_extracted` : this.#freeName(name), value);
  }

  /** Copies its strings, for a caller that keeps it for long. */
  detach(): void {
    const { entry } = this, isUnchanged = this.text === entry.line;
    entry.line = detach(entry.line);
    entry.metadata = detach(entry.metadata);
    this.text = isUnchanged ? entry.line : detach(this.text);
    this.#extracted = undefined;
    this.#metadata = NO_LABELS;
    if (this.#labels) {
      this.#labels = new Map(
        [...this.#labels].map(([name, value]) => [detach(name), detach(value)]),
      );
    }
  }

  /** Marks the line with its first error. It stays in the result, so this returns true. */
  fail(kind: string, details: string): true {
    if (!this.get(ERROR_LABEL)) {
      this.labels.set(ERROR_LABEL, kind).set(ERROR_DETAILS_LABEL, details);
    }
    return true;
  }
}

/** A step of a pipeline. It returns whether the line stays. */
export type Stage = (line: Line) => boolean;

/** Runs a pipeline on a stored line. */
export function runStages(stages: readonly Stage[], entry: Entry): Line | undefined {
  const line = new Line(entry);
  for (let i = 0; i < stages.length; i++) if (!stages[i]!(line)) return undefined;
  return line;
}
