/** Inputs for the comparison with PostgreSQL, by type. Some are malformed on purpose. */
import {
  arrayOf,
  BUILTIN_TYPES,
  type CallContext,
  int4,
  text,
  type Type,
  type Value,
} from "../types/mod.ts";

/** Splits at ` ¦ ` and at line ends. */
function list(template: TemplateStringsArray): string[] {
  return template.raw[0]!.split(/ ¦ |\n */);
}

const SMALL =
  list`0 ¦ 1 ¦ 1 ¦ 1 ¦ 2 ¦ 2 ¦ 3 ¦ -1 ¦ -2 ¦ 5 ¦ 12 ¦ 31 ¦ 485 ¦ 2024 ¦  +7  ¦ -0 ¦ 1 2 ¦  ¦ 0x1`;
const FRACTIONS =
  list`0 ¦ -0.0 ¦ 1 ¦ -1 ¦ 2 ¦ .5 ¦ -0.5 ¦ 2.5 ¦ 3.50 ¦ 0.1 ¦ 1.05 ¦ 30 ¦ 45 ¦ -270 ¦ 1234.5678
  -9999.995 ¦ 0.000123 ¦ 1e-9 ¦ 12345678.9 ¦ NaN ¦ inf ¦ -Infinity ¦ 1e ¦ . ¦ 1.2.3`;
const WORDS =
  list` ¦ a ¦ b ¦ ab ¦ Abc ¦ a,b,,c ¦ , ¦   pad   ¦ hello wORLD-x1y ¦ é😀ßÄ ¦ 😀 ¦ ｚ ¦ it's \ "q" ¦ 0 ¦ -1
  select ¦ a.b ¦ \0061\+01F600 ¦ 6162 ¦ YWJj ¦ 1.5 kB ¦ null`;
const DAYS =
  list`2024-02-29 ¦ 2023-02-29 ¦ 1999-12-31 ¦ 2021-01-03 ¦ January 8, 1999 ¦ 1/8/1999 ¦ 18/1/99
  01/02/03 ¦ 08-Jan-99 ¦ Jan-08-1999 ¦ 99-08-Jan ¦ 8 sept 2010 ¦ 19990108 ¦ 990108 ¦ 1999.008 ¦ J2451187
  0044-03-15 BC ¦ 0000-01-01 ¦ 12345-06-07 ¦ 24.12.2020 ¦ epoch ¦ infinity ¦ -infinity ¦ 2020-13-01 ¦ 2020-01 ¦ junk`;
const MOMENTS = DAYS.concat(
  list`2024-03-10 02:30 ¦ 2024-03-09 02:30 ¦ 2024-11-03 01:30 ¦ 2024-11-03 01:30-04
  2024-01-31T23:59:59.999999Z ¦ 2001-02-16 20:38:40.5 +05:30 ¦ Mon Feb 10 05:32:01 PM 1997 PST
  2020-06-01 12:00 Europe/Berlin ¦ 20200601T120000 ¦ 1969-07-20 20:17:40.1234567 ¦ 1850-01-01 24:00
  2020-06-01 12:00 UTC+3 ¦ 2020-06-01 25:00 ¦ 2020-06-01 12:00+16 ¦ 2020-06-01 Mars/Base ¦ 300000-01-01`,
);
const TIMES =
  list`00:00 ¦ 24:00 ¦ 04:05:06.789 ¦ 040506 ¦ 12:05 AM ¦ 4:05 pm ¦ 23:59:60 ¦ 04:05-08 ¦ 12:05Z
  13:14:15+0530 ¦ 2003-04-12 04:05:06 America/New_York ¦ allballs ¦ 04:05 PST ¦ 24:01 ¦ 13:00 pm ¦ 4`;
const DOCUMENTS =
  list`null ¦ true ¦ 1.50 ¦ 1.5 ¦ -2e2 ¦ "a" ¦ "\u00e9\n\ud83d\ude00" ¦ [] ¦ {} ¦ [1, "a", null] ¦ ["a"]
  {"b": 1, "ab": [2], "a": null, "b": 3} ¦  { "a" : {"b": [1, 2, {"c": null}]} }  ¦ [[1, 2], [3], {"a": 1}]
  {"a": 1} ¦ [{"a": 1, "b": "x"}, {"a": 2.5}] ¦ ["2020-01-02", "2020-01-02 03:04:05+01", "10:00:00"]
  [1,] ¦ {"a"} ¦ {a: 1} ¦ 01 ¦ 1. ¦ "\x" ¦ "open ¦ [1 2] ¦ nul ¦  ¦ {} 1`;
const ADDRESSES =
  list`10.1.2.3 ¦ 10.1.2.3/8 ¦ 10.0.0.0/8 ¦ 10.1/16 ¦ 192.168.1 ¦ ::1 ¦ ::ffff:1.2.3.4
  2001:DB8:0:0:1::/80 ¦ ::/0 ¦ 1.2.3.256 ¦ 1.2.3.4/33 ¦ 1::2::3`;
const RANGES =
  list`EMPTY ¦ [,] ¦ [1,5) ¦  (1,"5"]  ¦ [5,) ¦ (,2] ¦ [2,2] ¦ (2,3) ¦ [7,12] ¦ [2,1] ¦ [1,2,3] ¦ [1,2`;
const PERIODS = list`(2024-02-28,2024-03-10] ¦ (-infinity,infinity] ¦ [2024-03-10,) ¦ [x,)`;
const MULTIRANGES =
  list`{ } ¦ {(,)} ¦ {[5,7), empty, [1,2]} ¦ {[1,3),[3,5)} ¦ {(,1),(7,9]} ¦ {[1,2),} ¦ [1,2)`;
const BITS = list` ¦ 0 ¦ 1 ¦ 1010 ¦ 0110 ¦ x1F3 ¦ 12`;

export const SAMPLES: Readonly<Record<string, string[]>> = {
  bool: list`t ¦ FALSE ¦  yes  ¦ of ¦ o ¦ 2`,
  int2: SMALL.concat(list`32767 ¦ -32768 ¦ 32768`),
  int4: SMALL.concat(list`2147483647 ¦ -2147483648 ¦ 2147483648`),
  int8: SMALL.concat(
    list`9007199254740991 ¦ 9007199254740993 ¦ 9223372036854775807 ¦ -9223372036854775808 ¦ 9223372036854775808`,
  ),
  oid: SMALL,
  float4: FRACTIONS.concat(list`3e38 ¦ 1e39 ¦ 1e-40`),
  float8: FRACTIONS.concat(list`1e23 ¦ 1e308 ¦ 1e309 ¦ 5e-324 ¦ 1e-400`),
  numeric: FRACTIONS.concat(
    list`90071992547409.93 ¦ 123456789012345678901234.567 ¦ 1.0000000000000000000001 ¦ 1e200000`,
  ),
  text: WORDS,
  hstore:
    list` ¦ a=>1 ¦ a=>1, b=>NULL, a=>2 ¦ "b"=>"null", ab => t ,é=>1.5e3, ¦ "q\"\\"=>"x y" ¦ a=>b=>c
  b\ c=>null ¦ a ¦ a=> ¦ a=>1 b=>2 ¦ =>1 ¦ "a=>1 ¦ a=1`,
  ltree: list` ¦ a ¦ a.b ¦ a.b.c ¦ a.b_c.é ¦ ab.c ¦ A.Bc.a.b ¦ b ¦ a..b ¦ a. ¦ a b ¦ a-b`,
  lquery:
    list`* ¦ a.* ¦ *.b.* ¦ *{1}.b|c*.*{,2} ¦ !a{1,}.c ¦ a@.b*@.*{0,} ¦ *.c%.* ¦ a{,}.b{2,2} ¦ *.!b ¦ 
  a.{1} ¦ *{2,1} ¦ a| ¦ *{`,
  ltxtquery:
    list`a ¦ a & b ¦ a | b & !c ¦ (a|b|c) & bc@ ¦ !(a & b*) ¦ c% | !!a ¦ a & (b & c) ¦ a b ¦ & ¦ (a`,
  varchar: WORDS,
  bpchar: WORDS.concat("a  "),
  name: WORDS.concat("é".repeat(40)),
  char: WORDS,
  citext: list`a ¦ A ¦ b ¦ aBAb ¦ É ¦ é`,
  bytea: list` ¦ a ¦ abc ¦ a% ¦ \x00ff61 ¦ \xC3 A9 ¦ \\\001 ¦ \x0 ¦ \xzz ¦ \9 ¦ 0123456789abcdef`,
  uuid: list`a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11 ¦ {B0EEBC999C0B4EF8BB6D6BB9BD380A11} ¦ a0eebc99`,
  date: DAYS.concat("5874897-12-31", "5874898-01-01"),
  time: TIMES,
  timetz: TIMES,
  timestamp: MOMENTS,
  timestamptz: MOMENTS,
  interval:
    list`0 ¦ 1 day ¦ 24:00 ¦ 1 mon ¦ -1 mon 3 days -04:05:06.7 ¦ 1-2 ¦ -3 4:05:06 ¦ 1.5 years ¦ 1.75 months
    @ 2 weeks 1 sec ago ¦ 15 minutes ¦ 1h30m ¦ P1Y2M3DT4H5M6.5S ¦ P0001-02-03T04:05:06 ¦ PT-1.5H ¦ 100 days -1 us
    3 centuries 2 decades ¦ 1:2.5 ¦ -8 hours ¦ 2147483648 days ¦ 1 day 2 days ¦ 1:60 ¦ 1 fortnight ¦ P1X`,
  json: DOCUMENTS,
  jsonb: DOCUMENTS.concat(list`"\u0000" ¦ "\ud83d"`),
  jsonpath:
    list`$ ¦ $.a ¦ strict $.a.b[*] ¦ $[*] ¦ $.* ¦ strict $.* ¦ $.** ¦ strict $.**{1 to 2}.b ¦ $.**{last}
    $[0 to last - 1, 0] ¦ strict $[2] ¦ $[*] ? (@ > 1 || @ == "a") ¦ $ ? (exists(@.a) && !(@.a <> 1)).b
    $.a + 2 * (3 - -1) ¦ -$[*] ¦ $ / 0 ¦ $.a == $a ¦ strict $[*] >= 1 ¦ ($ > 1) is unknown ¦ $[*].type()
    strict $.size() ¦ $.double().ceiling().abs() ¦ $.keyvalue().key ¦ $[*] like_regex "^A" flag "i"
    $[*] starts with "2020" ¦ $[*].datetime() ¦ $[0].datetime("YYYY-DD-MM").type() ¦ $[*] != null
    $[0].datetime() < $[1].datetime() ¦ (1.5).floor() ¦ $."a\tb" ¦ @ ¦ last ¦ $[ ¦ $ ? (1) ¦ $..a`,
  tsvector:
    list` ¦ a b ¦ b:2 a:1 ¦ a:3,1A,1 ab:2c b:4B,20000 ¦ 'it''s' é\ x a:1 ¦ a:0 ¦ a: ¦ 'a ¦ ''`,
  tsquery:
    list` ¦ a ¦ a:*Ba ¦ !a ¦ a&b ¦ a <-> b ¦ (a|b) & !(ab <2> (a <0> b)) ¦ a b ¦ a & ¦ (a ¦ a <99999> b`,
  inet: ADDRESSES,
  cidr: ADDRESSES,
  bit: BITS,
  varbit: BITS,
  pg_lsn: list`0/0 ¦ 16/b374D848 ¦ FFFFFFFF/FFFFFFFF ¦ 16`,
  point: list`(1,2) ¦  4 , 6  ¦ 0,0 ¦ 1,1 ¦ -2,2 ¦ (1 2)`,
  path: list`[(0,0),(1,1.5)] ¦ ((0,0),(1,1)) ¦ 1,2,3,4 ¦ [(0,2),(2,0),(4,4)] ¦ 0,0,4,0,4,3 ¦ [1]`,
  box: list`(0,3),(1,1) ¦ 0,0,4,4 ¦ 2,2,6,3 ¦ -3,-3,-1,-2 ¦ (1,2)`,
  lseg: list`(0,3),(1,1) ¦ [1,2,3,4] ¦ 0,0,4,0 ¦ 1,-1,1,5 ¦ 0,4,4,0 ¦ (1,2)`,
  polygon:
    list`((0,3),(1,1),(2,2)) ¦ 0,0,0,4,4,4,4,0 ¦ 3,3,6,3,5,7 ¦ -5,0,-4,2,-3,0 ¦ 1,2 ¦ [(1,2)]`,
  line: list`{1,2,3} ¦ (0,3),(1,1) ¦ 1,2,1,3 ¦ 1,2,3,2 ¦ {0,0,1} ¦ 1,1,1,1`,
  circle: list`<(1,2),3> ¦ 9,9,0.5 ¦ 1,1,1 ¦ ((1,2),-1) ¦ <1>`,
  money: list`0 ¦ $1,234.505 ¦ (12) ¦ -$.5 ¦ 92233720368547758.07 ¦ 92233720368547758.08 ¦ 1x`,
  macaddr: list`08:00:2B:01:02:03 ¦ 8:0:2b:1:2:4 ¦ 0800.2b01.0203 ¦ 08:00`,
  macaddr8: list`08:00:2b:01:02:03 ¦ 08002b01-02030405 ¦ 08:00`,
  xml: list`a ¦ <a b='1'>&lt;<c/><!-- < --></a> ¦ <a> ¦ <a></b> ¦ <a b></a> ¦ &x;`,
  tid: list`(1,2) ¦ (4294967295,65535) ¦ (1,65536) ¦ 1`,
  pg_snapshot: list`1:2: ¦ 10:20:11,11,15 ¦ 2:1: ¦ 1:5:7`,
  int4range: RANGES.concat("[1,2147483647]"),
  int8range: RANGES,
  numrange: RANGES.concat("[1.5,2.25]"),
  daterange: PERIODS,
  tstzrange: PERIODS,
  int4multirange: MULTIRANGES,
  nummultirange: MULTIRANGES,
  int2vector: list`1 2 ¦ 3`,
  oidvector: list`1 2 ¦ 1 3`,
  _int4:
    list`{} ¦ {1} ¦ {1,2} ¦ { 3 , NULL,"1" } ¦ [0:2]={1,2,5} ¦ {{1,2},{3,4}} ¦ [2:2][1:2]={{1,2}}
    {1,} ¦ {{1},2} ¦ {{1},{2,3}} ¦ {1} x ¦ 1 ¦ {1 ¦ [1:3]={1} ¦ [2:1]={1} ¦ {x}`,
  _text:
    list`{} ¦ {a} ¦ {0} ¦ {-1} ¦ {9} ¦ {a,b} ¦ {a,b,1} ¦ {0,a} ¦ {a,NULL} ¦ {{a,1},{b,2}} ¦ {"", a b ,"null",\"\\} ¦ {"a"b}`,
  _float8: list`{0,0.3,NULL,1} ¦ {{0.5}}`,
};

export const SAMPLED_TYPES: readonly Type[] = [...BUILTIN_TYPES, arrayOf(int4), arrayOf(text)]
  .filter(({ name }) => name in SAMPLES);

/** Returns the texts that a type accepts, with their values. */
export function validSamples(
  type: Type,
  context: CallContext,
  texts: string[] = SAMPLES[type.name] ?? [],
): { text: string; value: Value }[] {
  return texts.flatMap((text) => {
    try {
      return { text, value: type.parse(text, context) };
    } catch {
      return [];
    }
  });
}

const UNITS =
  list`microseconds ¦ ms ¦ second ¦ MINUTE ¦ hours ¦ day ¦ week ¦ month ¦ quarter ¦ year ¦ decade
  century ¦ millennium ¦ dow ¦ isodow ¦ doy ¦ isoyear ¦ epoch ¦ julian ¦ timezone ¦ timezone_hour ¦ eon`;
const ZONES =
  list`UTC ¦ europe/berlin ¦ Asia/Kathmandu ¦ Australia/Lord_Howe ¦ PST ¦ +03:30 ¦ AAA3BBB,M10.1.0,M3.5.0/3 ¦ Mars`;
const SUBJECTS = list` ¦ abcd ¦ Foo bar_1 baz ¦ aabab ¦ x😀y 12.50 ¦ a%c`.concat("a\nb");
const EXPRESSIONS =
  list` ¦ a ¦ . ¦ ^.|.$ ¦ (a|ab)(c|bcd)(d*) ¦ \s* ¦ \m(\w)(\w*) ¦ (.)\1 ¦ [[:upper:]\d]+ ¦ [^a-c]{2,}?
  (?<=a)b(?!c) ¦ (?i)FOO ¦ (a)|(b) ¦ ***=. ¦ (?x) a b ¦ (?b)\(a\)\{2\} ¦ \x61\y ¦ ( ¦ a** ¦ [z-a] ¦ a{2,1} ¦ \q ¦ \2 ¦ [a`;
const PROSE = list`The Fat Rats' tails ¦ foo-bar-beta1 a-1 1-a 1a-b a-b-1 é-a a--b ¦ or x or or y or
  http://example.com/a/b.html?a=1, example.org:80/a ¦ a.b a.bc e.g. a_b a.com.x a.com1 ¦ a.b-c@example.org a@b
  -1.234e56 +2 8.3.0 1e5x 2020-01-02 1,000 ¦ -1.2.3 1.5kg 3rd 1/2 ¦ /usr/local/a.txt and/or ./a a..b
  <a href="d">x</a> <br/> a < b <!-- c --> &amp; <script>a b</script> ¦ x or -"a fat the cat" --z:y (v|w) "open q`;
const LIKE_PATTERNS =
  list` ¦ % ¦ a% ¦ %B% ¦ _b%d ¦ %a_ ¦ x_y% ¦ a\%c ¦ a#%_ ¦ %ab%ab ¦ ____ ¦ %#"(a|b)+#"% ¦ [a_]%.5_`;
const NUMBER_TEMPLATES =
  list`999 ¦ 9,999.99 ¦ FM9,999.909 ¦ 0000.0 ¦ 90.99 ¦ FM999.99 ¦ S9999 ¦ 9999D9S ¦ MI9999 ¦ 9999MI
  FM9999MI ¦ SG9999 ¦ PL9999 ¦ 9999.9PR ¦ FM9999PR ¦ L99G999 ¦ 9999th ¦ 9.99EEEE ¦ "n:"9 9 9 ¦ .99 ¦ 9.9.9 ¦ S9MI`;

/** Inputs for single arguments, by a pattern for `name/position/types`. The first entry that fits counts. */
export const ARGUMENTS: [RegExp, string[]][] = [
  [/range\/2/, list`[] ¦ (] ¦ () ¦ [`],
  [/:regconfig$/, list`simple ¦ english`],
  [/^to_tsquery\/.*:text$/, list`foo-bar:*A ¦ 'fat the rats' <-> the <-> !(x|the) ¦ the ¦ a b`],
  [
    /^ts_headline\/(2\/text|3)/,
    list`HighlightAll=on ¦ StartSel = <, StopSel='> ' ¦ MinWords=0 ¦ a=1`,
  ],
  [/(to_ts(vector|query)|^ts_headline)\/.*:text$/, PROSE],
  [/^jsonb?_to_tsvector\/(1\/json|2)/, list`"all" ¦ ["key", "numeric"] ¦ [] ¦ "x"`],
  [/^setweight\/1/, list`A ¦ b ¦ D`],
  [/^ts_filter\/1/, list`{a} ¦ {B,d} ¦ {x}`],
  [/^ts_rank.*:_float4$/, list`{0.5,-1,0.25,1} ¦ {1,1,1,2} ¦ {1}`],
  [/^tsquery_phrase\/2/, list`0 ¦ 7`],
  [/^(extract|date_part|date_trunc)\/0/, UNITS],
  [/^(timezone\/0\/text|date_trunc\/2|make_timestamptz\/6)/, ZONES],
  [/^make_(time|date|interval)/, list`1 ¦ 2 ¦ 3 ¦ 7 ¦ 11 ¦ 12 ¦ 30`],
  [
    /^(repeat|[lr]pad|bit)\/1|^(factorial|generate_series)\/.\/(int|numeric)/,
    list`-3 ¦ 0 ¦ 1 ¦ 2 ¦ 7 ¦ 25`,
  ],
  [/^generate_series\/[01]/, list`2024-03-09 02:30 ¦ 2024-03-12`],
  [/^(regexp_\w+|!?~~?\*?|substring)\/0\/(text|name|bpchar),text/, SUBJECTS],
  [/^(!?~~\*?\/1\/\w+,text|\w+_escape\/0\/text|substring\/1\/text,text,text)/, LIKE_PATTERNS],
  [/^(\w+_escape\/1|substring\/2)\/text,text/, list`# ¦ # ¦  ¦ \ ¦ ab`],
  [/^(regexp_\w+|!?~\*?|substring)\/1\/\w+,text/, EXPRESSIONS],
  [/^regexp_replace\/2/, list` ¦ <\&> ¦ \2\1\\\x`],
  [/^regexp_.*:text$/, list` ¦ i ¦ g ¦ n ¦ gi ¦ w`],
  [/^regexp_.*:int4$/, list`1 ¦ 1 ¦ 1 ¦ 2 ¦ 0`],
  [
    /^to_char\/1\/(time|interval)/,
    list`YYYY-MM-DD"T"HH24:MI:SS.US ¦ FMDay, FMMonth FMDDth HH12 a.m. BC ¦ DAY mon Dy MONTH D ID
    Y,YYY YYY YY Y CC Q RM FMrm ¦ DDD W WW SSSS MS FF2 ¦ IYYY IW IDDD I J Dy ¦ TZ tz OF FMOF TZH:TZM ¦ `,
  ],
  [
    /^to_char\/0\/(int\d|float|numeric)/,
    list`0 ¦ 1 ¦ -12 ¦ 485 ¦ 3022 ¦ 12345 ¦ 0.5 ¦ -0.004 ¦ -1234.567`,
  ],
  [/^to_char\/1/, NUMBER_TEMPLATES.concat("RN", "FMrn", "999V99")],
  [/^to_number\/0/, list`12 ¦ -1,234.56 ¦ 12.5- ¦ <48> ¦ $12,345 ¦  1 2 3 ¦ x`],
  [/^to_number\/1/, NUMBER_TEMPLATES],
  [
    /^to_(date|timestamp)\/0\/text/,
    list`2024-02-29 ¦ 2023/2/29 ¦ 20240310 ¦ 05 Dec 2000 ¦ 2020-11-03 11:30:15.25 -03 ¦ 99 12 3 ¦ 4:05 PM`,
  ],
  [
    /^to_(date|timestamp)\/1/,
    list`YYYY-MM-DD ¦ YYYYMMDD ¦ DD Mon YYYY ¦ YYYY-MM-DD HH24:MI:SS.MS TZH ¦ YY MM DD ¦ IYYY IW ¦ YYYY DDD ¦ HH:MI AM`,
  ],
  [/^format\/0/, list`%s %L ¦ %2$I%% ¦ %-8s|%8s ¦ %s%s%s ¦ %x ¦ % ¦ %0$s`],
  [/^(en|de)code\/1/, list`hex ¦ base64 ¦ ESCAPE ¦ rot13`],
  [/^(convert\w*|length)\/[12]/, list`UTF8 ¦ latin1`],
  [/normalized?\/1/, list`NFC ¦ NFD ¦ NFKC ¦ NFX`],
  [/^(digest\/1|hmac\/2)/, list`md5 ¦ sha1 ¦ SHA256 ¦ sha512 ¦ crc`],
  [/^crypt\/1/, list`$2a$04$abcdefghijklmnopqrstuv ¦ $1$pepper$`],
  [/^(en|de)crypt.*:text$/, list`aes ¦ aes-ecb ¦ aes-cbc/pad:none ¦ rot13`],
  [/^jsonb_path\w+\/2/, list`{"a": 1} ¦ {"a": [2.5]} ¦ {}`],
  [/^jsonb_set_lax\/4/, list`use_json_null ¦ delete_key ¦ return_target ¦ raise_exception`],
  [/^percentile_\w+\/0\/float8/, list`0 ¦ 0.25 ¦ 0.5 ¦ 1`],
];
