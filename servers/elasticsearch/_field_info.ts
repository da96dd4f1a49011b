/** A field as the engine uses it. */
import type { Analyzer } from "./analysis/analyzer.ts";
import type { Field, FieldType } from "./schema.ts";

/** A field with its full name and its analyzers. */
export interface FieldInfo {
  /** The full name, with dots. */
  readonly name: string;
  readonly type: FieldType;
  readonly definition: Field;
  /** The path of its values in a document: its name, or for a variant that of the main field. */
  readonly sourcePath: string;
  /** The innermost nested field that it is or lies in, or "". */
  readonly nestedPath: string;
  /** The analyzer of a text field, or the normalizer of a keyword field that has one. */
  readonly analyzer: Analyzer | undefined;
  readonly searchAnalyzer: Analyzer | undefined;
}

/** A part of a query that a highlighter can find in a text. */
export type QueryLeaf =
  /** One term or a phrase. Each slot has its position in the phrase and the terms that may stand there. */
  | {
    field: string;
    slots: { position: number; terms: string[] }[];
    slop: number;
    /** For `near`: `slop` is then the number of other words between the terms. */
    near?: "ordered" | "unordered";
    /** The rarity of the terms, times the boost. */
    weight: number;
  }
  /** The terms that a pattern or a range accepts. */
  | { field: string; test(term: string): boolean; weight: number };
