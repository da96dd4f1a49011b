/**
 * Tells whether a text matches a pattern in which `*` stands for any characters and `?` for one.
 * It goes back only to the last star, so no pattern takes more than the product of the lengths.
 */
export function matchesWildcard(pattern: string, text: string): boolean {
  let patternIndex = 0;
  let textIndex = 0;
  let afterStar = -1;
  let starEnd = 0;

  while (textIndex < text.length) {
    const expected = pattern[patternIndex];
    if (expected === "*") {
      afterStar = ++patternIndex;
      starEnd = textIndex;
    } else if (expected === "?" || expected === text[textIndex]) {
      patternIndex++;
      textIndex++;
    } else if (afterStar >= 0) {
      patternIndex = afterStar;
      textIndex = ++starEnd;
    } else {
      return false;
    }
  }

  while (pattern[patternIndex] === "*") patternIndex++;
  return patternIndex === pattern.length;
}
