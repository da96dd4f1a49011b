/**
 * The steps and assertions of the previous release's tests that expect a wrong result, each with the
 * result that has replaced it, and those that ask an incumbent whose answer has since changed. Any other
 * change of behaviour does not belong here: restore the old one, and make the new one an option.
 */
import type { Correction } from "./_correct.ts";

export const CORRECTIONS: readonly Correction[] = [];
