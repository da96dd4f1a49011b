/**
 * Finds a parameter without a constraint in a pattern. Its only group is the name. The types of
 * `path_params.ts` follow the same rule.
 *
 * The colon starts a segment, or follows no word of two or more characters; a percent-escape is not
 * a word. Hyphens belong to the name, except those before the next colon, as in `:from-:to`.
 */
export const PARAMETER: RegExp =
  /(?:(?<=^|\/):|(?<!(?<!%)[\p{L}\p{N}:]{2}):(?=[A-Za-z_]))((?:[\p{L}\p{N}_$]|-(?!-*:))*)/u;
