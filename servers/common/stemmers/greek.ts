/**
 * The stemmer of Ntais, "Development of a Stemmer for the Greek Language" (2006), with the rules that Saroukos added
 * (2008). Each rule set removes a suffix, and then mends the words that only seem to have it. The thesis
 * abridges its lists; the whole ones are data from Snowball, credited in NOTICE.
 */

/** Lists are separated by white space. */
interface RuleSet {
  readonly suffixes: string;
  readonly replacement?: string;
  /** Whether the word may still lose a general suffix afterwards. */
  readonly continues?: boolean;
  /** The first that fits the remaining part adds letters to it, or cuts some more. */
  readonly exceptions?: readonly { is?: string; endsIn?: string; adds?: string; cuts?: number }[];
}

const MIN_LENGTH = 3;
const MARKED = "άέήίόύώΐΰϊϋς";
const PLAIN = "αεηιουωηυηυσ";
const VOWELS_BUT_UPSILON = "α ε η ι ο ω";
const VOWELS = `${VOWELS_BUT_UPSILON} υ`;
const RULE_SETS: readonly RuleSet[] = [
  { suffixes: "φαγια φαγιου φαγιων", replacement: "φα" },
  { suffixes: "σκαγια σκαγιου σκαγιων", replacement: "σκα" },
  { suffixes: "ολογιου ολογια ολογιων", replacement: "ολο" },
  { suffixes: "σογιου σογια σογιων", replacement: "σο" },
  { suffixes: "τατογια τατογιου τατογιων", replacement: "τατο" },
  { suffixes: "κρεασ κρεατοσ κρεατα κρεατων", replacement: "κρε" },
  { suffixes: "περασ περατοσ περατη περατα περατων", replacement: "περ" },
  { suffixes: "τερασ τερατοσ τερατα τερατων", replacement: "τερ" },
  { suffixes: "φωσ φωτοσ φωτα φωτων", replacement: "φω" },
  { suffixes: "καθεστωσ καθεστωτοσ καθεστωτα καθεστωτων", replacement: "καθεστ" },
  { suffixes: "γεγονοσ γεγονοτοσ γεγονοτα γεγονοτων", replacement: "γεγον" },
  {
    suffixes: `ιζα ιζεσ ιζε ιζαμε ιζατε ιζαν ιζανε ιζω ιζεισ ιζει ιζουμε ιζετε ιζουν ιζουνε`,
    exceptions: [{ is: "αναμπα εμπα επα ξαναπα πα περιπα αθρο συναθρο δανε", adds: "ι" }, {
      is: `μαρκ κορν αμπαρ αρρ βαθυρι βαρκ β βολβορ γκρ γλυκορ γλυκυρ ιμπ λ λου μαρ μ
        πρ μπρ πολυρ π ρ πιπερορ`,
      adds: "ιζ",
    }],
  },
  {
    suffixes: "ωθηκα ωθηκεσ ωθηκε ωθηκαμε ωθηκατε ωθηκαν ωθηκανε",
    exceptions: [{ is: "αλ βι εν υψ λι ζω σ χ", adds: "ων" }],
  },
  {
    suffixes: "ισα ισεσ ισε ισαμε ισατε ισαν ισανε",
    exceptions: [{
      is: `αναμπα αθρο εμπα εσε εσωκλε επα ξαναπα επε περιπα συναθρο δανε κλε χαρτοπα
        εξαρχα μετεπε αποκλε απεκλε εκλε πε`,
      adds: "ι",
    }, { is: "αν αφ γε γιγαντοαφ γκε δημοκρατ κομ γκ μ π πουκαμ ολο λαρ", adds: "ισ" }],
  },
  {
    suffixes: "ισω ισεισ ισει ισουμε ισετε ισουν ισουνε",
    exceptions: [{
      is: `αναμπα εμπα εσε εσωκλε επα ξαναπα επε περιπα αθρο συναθρο δανε κλε χαρτοπα
        εξαρχα μετεπε αποκλε απεκλε εκλε πε`,
      adds: "ι",
    }],
  },
  {
    suffixes: "ιστοσ ιστου ιστο ιστε ιστοι ιστων ιστουσ ιστη ιστησ ιστα ιστεσ",
    exceptions: [{ is: "δανε συναθρο κλε σε εσωκλε ασε πλε", adds: "ι" }, {
      is: `μ π απ αρ ηδ κτ σκ σχ υψ φα χρ χτ ακτ αορ ασχ ατα αχν αχτ γεμ γυρ εμπ ευπ
        εχθ ηφα καθ κακ κυλ λυγ μακ μεγ ταχ φιλ χωρ`,
      adds: "ιστ",
    }],
  },
  {
    suffixes: "ισμο ισμοι ισμοσ ισμου ισμουσ ισμων",
    exceptions: [{ is: "σε μετασε μικροσε εγκλε αποκλε", adds: "ισμ" }, {
      is: "δανε αντιδανε",
      adds: "ι",
    }, {
      endsIn: `αγνωστικ ατομικ γνωστικ εθνικ εκλεκτικ σκεπτικ τοπικ αλεξανδριν βυζαντιν
        θεατριν`,
      cuts: 2,
    }],
  },
  { suffixes: "αρακι αρακια ουδακι ουδακια", exceptions: [{ is: "σ χ", adds: "αρακ" }] },
  {
    suffixes: "ακι ακια ιτσα ιτσασ ιτσεσ ιτσων αρακι αρακια",
    exceptions: [
      {
        is: `βαμβ βρ καιμ κον κορ λαβρ λουλ μερ μουστ ναγκασ πλ ρ ρυ σ σκ σοκ σπαν τζ
        φαρμ χ καπακ αλισφ αμβρ ανθρ κ φυλ κατραπ κλιμ μαλ σλοβ φ σφ τσεχοσλοβ`,
        adds: "ακ",
      },
      { is: "β βαλ γιαν γλ ζ ηγουμεν καρδ μακρυν νυφ πατερ π τοσ τριπολ", adds: "ιτσ" },
      { endsIn: "κορ", adds: "ιτσ" },
    ],
  },
  {
    suffixes: "ιδιο ιδια ιδιων",
    exceptions: [{ is: "αιφν ιρ ολο ψαλ", adds: "ιδ" }, { endsIn: "ε παιχν", adds: "ιδ" }],
  },
  {
    suffixes: "ισκοσ ισκου ισκο ισκε",
    exceptions: [{ is: "δ ιβ μην ρ φραγκ λυκ οβελ", adds: "ισκ" }],
  },
  {
    suffixes: "αδεσ αδων",
    continues: true,
    exceptions: [{ endsIn: "οκ μαμ μαν μπαμπ πατερ γιαγι νταντ κυρ θει πεθερ", adds: "" }, {
      endsIn: "",
      adds: "αδ",
    }],
  },
  {
    suffixes: "εδεσ εδων",
    continues: true,
    exceptions: [{ endsIn: "οπ ιπ εμπ υπ γηπ δαπ κρασπ μιλ", adds: "εδ" }],
  },
  {
    suffixes: "ουδεσ ουδων",
    continues: true,
    exceptions: [{
      endsIn: "αρκ καλιακ πεταλ λιχ πλεξ σκ σ φλ φρ βελ λουλ χν σπ τραγ φε",
      adds: "ουδ",
    }],
  },
  { suffixes: "εωσ εων", exceptions: [{ is: "θ δ ελ γαλ ν π ιδ παρ", adds: "ε" }] },
  { suffixes: "ια ιου ιων", exceptions: [{ endsIn: VOWELS, adds: "ι" }] },
  {
    suffixes: "ικα ικο ικου ικων",
    exceptions: [{ endsIn: VOWELS, adds: "ικ" }, {
      is: `αλ αδ ενδ αμαν αμμοχαλ ηθ ανηθ αντιδ φυσ βρωμ γερ εξωδ καλπ καλλιν καταδ
        μουλ μπαν μπαγιατ μπολ μποσ νιτ ξικ συνομηλ πετσ πιτσ πικαντ πλιατσ ποστελν
        πρωτοδ σερτ συναδ τσαμ υποδ φιλον φυλοδ χασ`,
      adds: "ικ",
    }],
  },
  { suffixes: "αγαμε ησαμε ουσαμε ηκαμε ηθηκαμε" },
  {
    suffixes: "αμε",
    exceptions: [{ is: "αναπ αποθ αποκ αποστ βουβ ξεθ ουλ πεθ πικρ ποτ σιχ χ", adds: "αμ" }],
  },
  {
    suffixes: `αγανε ησανε ουσανε ιοντανε ιοτανε ιουντανε οντανε οτανε ουντανε ηκανε
        ηθηκανε`,
    exceptions: [{ is: "τρ τσ", adds: "αγαν" }],
  },
  {
    suffixes: "ανε",
    exceptions: [{ endsIn: VOWELS_BUT_UPSILON, adds: "αν" }, {
      is: `βετερ βουλκ βραχμ γ δραδουμ θ καλπουζ καστελ κορμορ λαοπλ μωαμεθ μ μουσουλμ
        ν ουλ π πελεκ πλ πολισ πορτολ σαρακατσ σουλτ τσαρλατ ορφ τσιγγ τσοπ φωτοστεφ
        χ ψυχοπλ αγ γαλ γερ δεκ διπλ αμερικαν ουρ πιθ πουριτ σ ζωντ ικ καστ κοπ λιχ
        λουθηρ μαιντ μελ σιγ σπ στεγ τραγ τσαγ φ ερ αδαπ αθιγγ αμηχ ανικ ανοργ απηγ
        απιθ ατσιγγ βασ βασκ βαθυγαλ βιομηχ βραχυκ διατ διαφ ενοργ θυσ καπνοβιομηχ
        καταγαλ κλιβ κοιλαρφ λιβ μεγλοβιομηχ μικροβιομηχ νταβ ξηροκλιβ ολιγοδαμ
        ολογαλ πενταρφ περηφ περιτρ πλατ πολυδαπ πολυμηχ στεφ ταβ τετ υπερηφ υποκοπ
        χαμηλοδαπ ψηλοταβ`,
      adds: "αν",
    }],
  },
  { suffixes: "ησετε" },
  {
    suffixes: "ετε",
    exceptions: [{ endsIn: VOWELS_BUT_UPSILON, adds: "ετ" }, {
      endsIn: `οδ αιρ φορ ταθ διαθ σχ ενδ ευρ τιθ υπερθ ραθ ενθ ροθ σθ πυρ αιν συνδ συν
        συνθ χωρ πον βρ καθ ευθ εκθ νετ ρον αρκ βαρ βολ ωφελ`,
      adds: "ετ",
    }, {
      is: `αβαρ βεν εναρ αβρ αδ αθ αν απλ βαρον ντρ σκ κοπ μπορ νιφ παγ παρακαλ σερπ
        σκελ συρφ τοκ υ δ εμ θαρρ θ`,
      adds: "ετ",
    }],
  },
  {
    suffixes: "οντασ ωντασ",
    exceptions: [{ is: "αρχ", adds: "οντ" }, { endsIn: "κρε", adds: "ωντ" }],
  },
  { suffixes: "ομαστε ιομαστε", exceptions: [{ is: "ον", adds: "ομαστ" }] },
  { suffixes: "ιεστε", exceptions: [{ is: "π απ συμπ ασυμπ ακαταπ αμεταμφ", adds: "ιεστ" }] },
  { suffixes: "εστε", exceptions: [{ is: "αλ αρ εκτελ ζ μ ξ παρακαλ προ νισ", adds: "ιεστ" }] },
  { suffixes: "ηθηκα ηθηκεσ ηθηκε" },
  {
    suffixes: "ηκα ηκεσ ηκε",
    exceptions: [{ endsIn: "σκωλ σκουλ ναρθ σφ οθ πιθ", adds: "ηκ" }, {
      is: "διαθ θ παρακαταθ προσθ συνθ",
      adds: "ηκ",
    }],
  },
  {
    suffixes: "ουσα ουσεσ ουσε",
    exceptions: [{
      endsIn: "ποδαρ βλεπ πανταχ φρυδ μαντιλ μαλλ κυματ λαχ ληγ φαγ ομ πρωτ",
      adds: "ουσ",
    }, {
      is: `φαρμακ χαδ αγκ αναρρ βρομ εκλιπ λαμπιδ λεχ μ πατ ρ λ μεδ μεσαζ υποτειν αμ
        αιθ ανηκ δεσποζ ενδιαφερ δε δευτερευ καθαρευ πλε τσα`,
      adds: "ουσ",
    }],
  },
  {
    suffixes: "ησε ησου ησα",
    exceptions: [{ is: "ν χερσον δωδεκαν ερημον μεγαλον επταν", adds: "ησ" }],
  },
  {
    suffixes: "αγα αγεσ αγε",
    exceptions: [{ endsIn: "κολλ", adds: "αγ" }, { endsIn: "ψοφ ναυλοχ", adds: "" }, {
      endsIn: "οφ πελ χορτ λλ σφ ρπ φρ πρ λοχ σμην",
      adds: "αγ",
    }, {
      is: `αβαστ πολυφ αδηφ παμφ ρ ασπ αφ αμαλ αμαλλι ανυστ απερ ασπαρ αχαρ δερβεν
        δροσοπ ξεφ νεοπ νομοτ ολοπ ομοτ προστ προσωποπ συμπ συντ τ υποτ χαρ αειπ
        αιμοστ ανυπ αποτ αρτιπ διατ εν επιτ κροκαλοπ σιδηροπ λ ναυ ουλαμ ουρ π τρ μ`,
      adds: "αγ",
    }],
  },
  {
    suffixes: "ηστε",
    exceptions: [{ is: "ασβ σβ αχρ χρ απλ αειμν δυσχρ ευχρ κοινοχρ παλιμψ", adds: "ηστ" }],
  },
  {
    suffixes: "ουνε ησουνε ηθουνε",
    exceptions: [{ is: "ν ρ σπι στραβομουτσ κακομουτσ εξων", adds: "ουν" }],
  },
  {
    suffixes: "ουμε ησουμε ηθουμε",
    exceptions: [{ is: "παρασουσ φ χ ωριοπλ αζ αλλοσουσ ασουσ", adds: "ουμ" }],
  },
  { suffixes: "ματα ματων ματοσ", replacement: "μα", continues: true },
];
const GENERAL_SUFFIXES =
  `α αγατε αγαν αει αμαι αν ασ ασαι αται αω ε ει εισ ειτε εσαι εσ εται ι ιεμαι
        ιεμαστε ιεται ιεσαι ιεσαστε ιομασταν ιομουν ιομουνα ιονταν ιοντουσαν
        ιοσασταν ιοσαστε ιοσουν ιοσουνα ιοταν ιουμα ιουμαστε ιουνται ιουνταν η ηδεσ
        ηδων ηθει ηθεισ ηθειτε ηθηκατε ηθηκαν ηθουν ηθω ηκατε ηκαν ησ ησαν ησατε
        ησει ησεσ ησουν ησω ο οι ομαι ομασταν ομουν ομουνα ονται ονταν οντουσαν οσ
        οσασταν οσαστε οσουν οσουνα οταν ου ουμαι ουμαστε ουν ουνται ουνταν ουσ
        ουσαν ουσατε υ υσ ω ων`;
const COMPARISONS = "εστερ εστατ οτερ οτατ υτερ υτατ ωτερ ωτατ";

const patterns = new Map<string, RegExp>();

/** Finds the longest of a list at the end of a text. */
function ending(list: string): RegExp {
  if (!patterns.has(list)) patterns.set(list, new RegExp(`(?:${list.replace(/\s+/g, "|")})$`));
  return patterns.get(list)!;
}

function apply(word: string, { suffixes, replacement = "", exceptions = [] }: RuleSet): string {
  const rest = word.replace(ending(suffixes), replacement);
  const { adds = "", cuts = 0 } =
    exceptions.find(({ is, endsIn }) =>
      is === undefined ? ending(endsIn!).test(rest) : ending(is).exec(rest)?.index === 0
    ) ?? {};
  return rest.slice(0, rest.length - cuts) + adds;
}

/** Returns the stem of a word in lower case. */
export function stem(text: string): string {
  let word = Array.from(text, (letter) => PLAIN[MARKED.indexOf(letter)] ?? letter).join("");
  if (word.length < MIN_LENGTH) return word;
  // The thesis makes this one word an exception to rule set 7.
  if (word === "αγαμε") return "αγαμ";

  let isGeneral = true;
  for (const rules of RULE_SETS) {
    if (!ending(rules.suffixes).test(word)) continue;
    word = apply(word, rules);
    isGeneral &&= rules.continues === true;
  }
  return (isGeneral ? word.replace(ending(GENERAL_SUFFIXES), "") : word).replace(
    ending(COMPARISONS),
    "",
  );
}
