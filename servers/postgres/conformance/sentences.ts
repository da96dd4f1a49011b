/** Our hints and details are in our own words, so comparisons with PostgreSQL see only their presence. */

const SENTENCE = /[.?]$|^Valid options /;
/** The details that drivers and applications take apart, and our own advice on versions. */
const KEPT = /^(?:Key \(|Key is|Failing row |Partition key of )|--pg-version/;

/** Hides the words of a hint or a detail that is written for people. */
export function maskedSentence(text: string): string {
  return SENTENCE.test(text) && !KEPT.test(text) ? "…" : text;
}

/** Does so for each hint and detail in the output of `psql`. */
export function withMaskedSentences(output: string): string {
  return output.replace(/(?<=^(?:DETAIL|HINT): {2}).*/gm, maskedSentence);
}
