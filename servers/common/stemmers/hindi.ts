/** The stemmer of Ramanathan and Rao, "A Lightweight Stemmer for Hindi" (2003), in Devanagari as snowballstem.org describes. */

/** As they are written after a vowel. */
const SUFFIXES = `अ आ इ ई उ ऊ ए ओ एं ओं आं उआं उएं उओं आएं आओं इयां इयों आइयां आइयों आँ इयाँ आइयाँ अताएं अताओं
  अनाएं अनाओं अता अती ईं अतीं अते आता आती आतीं आते अना अनी अने आना आने ऊंगा ऊंगी आऊंगा आऊंगी एंगे एंगी आएंगे
  आएंगी ओगे ओगी आओगे आओगी एगा एगी आएगा आएगी आया आए आई आईं इए आओ आइए अकर आकर`;
const VOWELS = "आइईउऊएओ";
const VOWEL_SIGNS = "\u093e\u093f\u0940\u0941\u0942\u0947\u094b";
const VIRAMA = "\u094d";
const AFTER_CONSONANT = "(?<=.[\u0915-\u0939\u093c\u0958-\u095f])";

/** After a consonant, a suffix starts with a vowel sign, or for `a` with nothing. */
function dependentForm([first, ...rest]: string): string {
  return (VOWEL_SIGNS[VOWELS.indexOf(first!)] ?? AFTER_CONSONANT) + rest.join("");
}

let longestSuffix: RegExp | undefined;

/** Returns the stem of a word. */
export function stem(word: string): string {
  if (!longestSuffix) {
    const forms = SUFFIXES.split(/\s+/).flatMap((suffix) => [suffix, dependentForm(suffix)]);
    longestSuffix = new RegExp(`(?<=.)(?:${forms.join("|")}|${VIRAMA})$`, "u");
  }
  return word.replace(longestSuffix, "");
}
