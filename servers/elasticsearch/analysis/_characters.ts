/** Changes of single characters. */

const NOT_ASCII = /[^\0-\x7f]/;

/**
 * Lowers each character by itself, as Java does, so that the length stays the same. The mapping
 * for whole strings lengthens İ, and picks the form of Σ by its place in the word.
 */
export function lowerCase(text: string): string {
  if (!text.includes("İ") && !text.includes("Σ")) return text.toLowerCase();
  return text.replaceAll("İ", "i").replaceAll("Σ", "σ").toLowerCase();
}

/** Raises each character that has a single capital: ß stays. */
export function upperCase(text: string): string {
  const upper = text.toUpperCase();
  if (upper.length === text.length) return upper;
  return text.replace(
    /./gsu,
    (one) => one.toUpperCase().length > one.length ? one : one.toUpperCase(),
  );
}

/** Approximates Unicode's NFKC_Casefold, for which JavaScript has no function. */
export function foldCase(text: string): string {
  const folded = lowerCase(text.normalize("NFKC").toLowerCase().toUpperCase());
  return folded.replace(/\p{Default_Ignorable_Code_Point}/gu, "").normalize("NFKC");
}

/**
 * Characters without a decomposition into ASCII, each group followed by its replacement. The pairs
 * are those of Lucene's `ASCIIFoldingFilter`.
 */
const FOLDED =
  `ƏȺᴀA ɐəɚᶏᶕₔẚⱥⱯa ꜲAA ꜳaa ÆǢǼᴁAE æǣǽᴂae ꜴAO ꜵao ꜶAU ꜷau ꜸꜺAV ꜹꜻav ꜼAY ꜽay ƁƂɃʙᴃB ƀƃɓᵬᶀb
  ƇȻʗᴄC ƈȼɕↄꜾꜿc ÐĐƉƊƋᴅᴆꝹD ðđƌȡɖɗᵭᶁᶑꝺd ȸdb ʣʥdz ƎƐɆᴇⱻE ǝɇɘɛɜɝɞʚᴈᶒᶓᶔⱸe ƑꜰꝻꟻF ƒᵮᶂꝼf ƓǤǥǧɢʛꝽꝾG
  ɠɡᵷᵹᶃꝿg ĦʜⱧⱵH ħɥɦʮʯⱨⱶh ǶHV ƕhv ƖƗɪᵻꟾI ıɨᴉᵼᶖi ɈᴊJ ȷɉɟʄʝj ƘᴋⱩꝀꝂꝄK ƙʞᶄⱪꝁꝃꝅk ĿŁȽʟᴌⱠⱢꝆꝈꞀL
  ŀłƚȴɫɬɭᶅⱡꝇꝉꞁl ỺLL ỻll ʪls ʫlz ƜᴍⱮꟽꟿM ɯɰɱᵯᶆm ŊƝȠɴᴎN ŉŋƞȵɲɳᵰᶇn ØƆƟǾᴏᴐꝊꝌO øǿɔɵᴖᴗᶗⱺꝋꝍo ŒɶOE œᴔoe
  ꝎOO ꝏoo ȢᴕOU ȣou ƤᴘⱣꝐꝒꝔP ƥᵱᵽᶈꝑꝓꝕꟼp ɊꝖꝘQ ĸɋʠꝗꝙq ȹqp ɌʀʁᴙᴚⱤꝚꞂR ɍɼɽɾɿᵲᵳᶉꝛꞃr ꜱꞅS ȿʂᵴᶊẜẝꞄs ẞSS ßss
  ŦƬƮȾᴛꞆT ŧƫƭȶʇʈᵵⱦt ÞꝦTH þᵺꝧth ʨtc ʦts ꜨTZ ꜩtz ɄᴜᵾU ʉᶙu ᵫue ƲɅᴠỼꝞꝨV ʋʌᶌⱱⱴꝟv ꝠVY ꝡvy ǷᴡⱲW ƿʍⱳw ᶍx
  ƳɎʏỾY ƴɏʎỿy ƵȜȤᴢⱫꝢZ ƶȝȥɀʐʑᵶᶎⱬꝣz «»“”„″‶❝❞❮❯" ‘’‚‛′‵‹›❛❜' ‐‑‒–—⁻₋- ⁅❲[ ⁆❳] ❨❪( ❩❫) ❬❰< ❭❱>
  ❴{ ❵} ⸨(( ⸩)) ⁎* ⁏; ⁄/ ⁒% ‸^ ⁓~`;
/** The blocks in which a decomposition counts: Latin letters, and digits and letters in other shapes. */
const DECOMPOSED = /[²³¹À-ɏᵢ-ᵥḀ-ỿ‼⁇-⁉⁰-ₓ①-⓪ⱼﬀ-ﬄﬆ！-＿ａ-｛｝～]/;

/** Numbers without a decomposition, each at the index of its value. */
const CIRCLED_NUMBERS = ["⓿❶❷❸❹❺❻❼❽❾❿⓫⓬⓭⓮⓯⓰⓱⓲⓳⓴", " ⓵⓶⓷⓸⓹⓺⓻⓼⓽⓾", " ➀➁➂➃➄➅➆➇➈➉", " ➊➋➌➍➎➏➐➑➒➓"];

let folded: Map<string, string> | undefined;

function foldCharacter(character: string): string {
  folded ??= new Map(
    FOLDED.split(/\s+/).flatMap((group) => {
      const at = group.search(/[!-~]/);
      return [...group.slice(0, at)].map((from) => [from, group.slice(at)] as const);
    }),
  );
  const circled = CIRCLED_NUMBERS.find((run) => run.includes(character));
  let ascii = circled ? String(circled.indexOf(character)) : folded.get(character);
  if (ascii === undefined && DECOMPOSED.test(character)) {
    ascii = character.normalize("NFKD").replace(/\p{M}/gu, "");
    if (NOT_ASCII.test(ascii)) ascii = character;
    folded.set(character, ascii);
  }
  return ascii ?? character;
}

/** Replaces Latin letters, digits and punctuation with their ASCII equivalents. */
export function foldToAscii(text: string): string {
  return NOT_ASCII.test(text) ? text.replace(/[^\0-\x7f]/g, foldCharacter) : text;
}

/** Turns full-width ASCII into ASCII, and half-width Katakana into Katakana. */
export function foldWidth(text: string): string {
  return text.replace(
    /[\uff01-\uff5e]|[\u30a6-\u30fd\uff65-\uff9f][\uff9e\uff9f]*/g,
    (wide) => wide.replace(/[\uff00-\uffef]/g, (one) => one.normalize("NFKC")).normalize("NFC"),
  );
}

/** Turns the decimal digits of all scripts into 0 to 9. */
export function foldDigits(text: string): string {
  return text.replace(/[^\P{Nd}0-9]/gu, (digit) => {
    // Unicode keeps each script's digits in a run that begins with zero.
    const code = digit.codePointAt(0)!;
    let zero = code;
    while (/\p{Nd}/u.test(String.fromCodePoint(zero - 1))) zero--;
    return String((code - zero) % 10);
  });
}

/** Gives the spellings ä and ae, ö and oe, ü and ue, ß and ss the same form. */
export function foldGerman(text: string): string {
  return text.replace(/([ao]|(?<![aeiouyqäöü])u)e/g, "$1")
    .replace(/[äöüß]/g, (letter) => letter === "ß" ? "ss" : letter.normalize("NFD")[0]!);
}
