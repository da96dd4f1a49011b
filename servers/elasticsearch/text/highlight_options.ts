/** The options of highlighting. */
import type { Query } from "../query.ts";

/** The form of a field's fragments. */
export interface HighlightStyle {
  /** The text before a match. Default `<em>`. */
  preTag?: string;
  /** The text after a match. Default `</em>`. */
  postTag?: string;
  /** Escape the document's text, so that a fragment is safe as HTML. Default true. */
  escapeHtml?: boolean;
  /** The most fragments. With 0, each value that has a match is given whole. Default 5. */
  fragments?: number;
  /** The length that a fragment of whole sentences may have. A longer sentence is cut between words, unless this is 0. Default 100. */
  fragmentLength?: number;
  /** The order of the best fragments: that of the `text` (the default), or by `score`. */
  order?: "text" | "score";
  /** The length of the text's start that is given if nothing matches. Default 0. */
  noMatchLength?: number;
  /** False also marks the words that the query looks for in other fields. Default true. */
  requireFieldMatch?: boolean;
  /** The query whose matches are marked. Default: that of the search. */
  query?: Query;
}

/** The fields to highlight, and the form that they share. */
export interface HighlightOptions extends HighlightStyle {
  /** Names or patterns, each with or without a style of its own. Default: the fields that the query searches. */
  fields?: string[] | Record<string, HighlightStyle>;
}
