/** The French stemmer, as snowballstem.org described it for Snowball 2. */
import { suffixes, Word } from "./word.ts";

const VOWELS = "aeiouyâàëéêèïîôûù";
const STANDARD = suffixes({
  plain: "ance iqUe isme able iste eux ances iqUes ismes ables istes",
  ation: "atrice ateur ation atrices ateurs ations",
  log: "logie logies",
  u: "usion ution usions utions",
  ent: "ence ences",
  ement: "ement ements",
  ité: "ité ités",
  if: "if ive ifs ives",
  eaux: "eaux",
  aux: "aux",
  euse: "euse euses",
  issement: "issement issements",
  amment: "amment",
  emment: "emment",
  ment: "ment ments",
});
const I_VERBS = suffixes({
  plain:
    `îmes ît îtes i ie ies ir ira irai iraIent irais irait iras irent irez iriez irions irons iront
    is issaIent issais issait issant issante issantes issants isse issent isses issez issiez issions
    issons it`,
});
const VERBS = suffixes({
  ions: "ions",
  plain:
    "é ée ées és èrent er era erai eraIent erais erait eras erez eriez erions erons eront ez iez",
  a: "âmes ât âtes a ai aIent ais ait ant ante antes ants as asse assent asses assiez assions",
});
const RESIDUAL = suffixes({ ion: "ion", ier: "ier ière Ier Ière", e: "e" });

/** Writes a vowel that serves as a consonant in capitals, and a diaeresis as an H before its vowel. */
function mark(text: string): string {
  const letters = [...text];
  const isVowel = (at: number) => at < letters.length && VOWELS.includes(letters[at]!);
  for (let at = 0; at < letters.length; at++) {
    const next = letters[at + 1];
    if (isVowel(at) && (next === "y" || ((next === "u" || next === "i") && isVowel(at + 2)))) {
      letters[at + 1] = next.toUpperCase();
    } else if (letters[at] === "y" && isVowel(at + 1)) letters[at] = "Y";
    else if (letters[at] === "q" && next === "u") letters[at + 1] = "U";
  }
  return letters.join("").replaceAll("ë", "He").replaceAll("ï", "Hi");
}

/** Step 1. An adverb's ending counts as a failure, since the ending of a verb may precede it. */
function removeStandardSuffix(word: Word, rv: number, r1: number, r2: number): boolean {
  const removeIc = () => word.remove("ic", r2) || word.remove("ic", 0, "iqU");
  const group = word.find(STANDARD);
  switch (group) {
    case undefined:
      return false;
    case "plain":
      return word.cut(r2);
    case "log":
    case "u":
    case "ent":
      return word.cut(r2, group);
    case "eaux":
      return word.cut(0, "eau");
    case "aux":
      return word.cut(r1, "al");
    case "euse":
      return word.cut(r2) || word.cut(r1, "eux");
    case "issement":
      return !word.isVowel(word.at - 1) && word.cut(r1);
    case "amment":
    case "emment":
      word.cut(rv, `${group[0]}nt`);
      return false;
    case "ment":
      if (word.follows(VOWELS, rv)) word.cut();
      return false;
  }
  if (!word.cut(group === "ement" ? rv : r2)) return false;
  if (group === "ation" || (group === "if" && word.remove("at", r2))) removeIc();
  else if (group === "ité") {
    word.remove("abil", r2) || word.remove("abil", 0, "abl") || removeIc() || word.remove("iv", r2);
  } else if (group === "ement") {
    if (word.remove("iv", r2)) word.remove("at", r2);
    else if (word.endsWith("eus")) word.cut(r2) || word.cut(r1, "eux");
    else if (word.endsWith("abl") || word.endsWith("iqU")) word.cut(r2);
    else if (word.endsWith("ièr") || word.endsWith("Ièr")) word.cut(rv, "i");
  }
  return true;
}

function removeVerbSuffix(word: Word, rv: number, r2: number): boolean {
  if (word.find(I_VERBS, rv) && word.at > rv && !word.follows(`${VOWELS}H`)) return word.cut();
  const group = word.find(VERBS, rv);
  if (group === undefined || !word.cut(group === "ions" ? r2 : 0)) return false;
  if (group === "a") word.remove("e", rv);
  return true;
}

function removeResidue(word: Word, rv: number, r2: number): void {
  if (/(?:[^aiouès]|Hi)s$/.test(word.text)) word.remove("s");
  const group = word.find(RESIDUAL, rv);
  if (group === "ion" && word.follows("st", rv)) word.cut(r2);
  else if (group === "ier") word.cut(0, "i");
  else if (group === "e") word.cut();
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  const word = new Word(mark(text), VOWELS);
  const isEarly = (word.isVowel(0) && word.isVowel(1)) || /^(?:par|col|tap)/.test(text);
  const rv = isEarly ? 3 : word.after(true, 1);
  const r1 = word.region();
  const r2 = word.region(r1);
  if (removeStandardSuffix(word, rv, r1, r2) || removeVerbSuffix(word, rv, r2)) {
    word.remove("Y", 0, "i") || word.remove("ç", 0, "c");
  } else removeResidue(word, rv, r2);
  return word.text.replace(/(?<=[eo]n)n$|(?<=et)t$|(?<=ei?l)l$/, "")
    .replace(/[éè](?=[^aeiouyâàëéêèïîôûù]+$)/, "e")
    .replace(/H[ei]?|[IUY]/g, (marked) => UNMARKED[marked] ?? marked.toLowerCase());
}

const UNMARKED: Readonly<Record<string, string>> = { He: "ë", Hi: "ï", H: "" };
