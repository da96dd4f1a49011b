/** The settings of an index's analyzers. */

/** The definition of an analyzer or of one of its parts: a `type`, and that type's parameters. */
export type AnalysisDefinition = Readonly<Record<string, unknown>>;

/** An index's own analyzers and their parts by name, with Elasticsearch's types and parameters. */
export interface AnalysisSettings {
  /** Analyzers. `default` replaces `standard`, and `default_search` does so for queries. */
  analyzer?: Readonly<Record<string, AnalysisDefinition>>;
  /** Normalizers, for keyword fields. */
  normalizer?: Readonly<Record<string, AnalysisDefinition>>;
  /** Tokenizers. */
  tokenizer?: Readonly<Record<string, AnalysisDefinition>>;
  /** Token filters. */
  filter?: Readonly<Record<string, AnalysisDefinition>>;
  /** Character filters. */
  char_filter?: Readonly<Record<string, AnalysisDefinition>>;
}
