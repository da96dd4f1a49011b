/** The text and the links of a message's body. */
import { HtmlTokenizer } from "../../web/crawler/mod.ts";
import { LongText, WordWriter } from "./_long_text.ts";

const HIDDEN_ELEMENT = /^(?:script|style|title)$/;
const BLOCK_ELEMENT = /^(?:blockquote|br|div|h[1-6]|hr|li|ol|p|pre|table|tr|ul)$/;
const CELL_ELEMENT = /^t[dh]$/;
const URL_IN_TEXT = /\bhttps?:\/\/[^\s<>"]+/gi;
const CLOSING_MARKS = ".,;:!?')]";

/**
 * Returns the text of HTML, with each link's target after it in parentheses.
 *
 * @param onLink Gets those targets while the text is read.
 */
export function readHtml(html: LongText, onLink?: (target: string) => void): LongText {
  return new LongText(function* () {
    const words = new WordWriter();
    const tokenizer = tokenizerFor(words, onLink);
    for (const piece of html) {
      tokenizer.write(piece);
      yield words.take();
    }
    tokenizer.end();
    yield words.take();
  });
}

function tokenizerFor(words: WordWriter, onLink?: (target: string) => void): HtmlTokenizer {
  let isHidden = false;
  let target: string | undefined;

  return new HtmlTokenizer({
    startTag(name, attributes) {
      isHidden = HIDDEN_ELEMENT.test(name);
      if (BLOCK_ELEMENT.test(name)) words.breakLine();
      if (CELL_ELEMENT.test(name)) words.write(" ");
      if (name !== "a") return;
      target = attributes.get("href")?.trim();
      if (target) onLink?.(target);
    },
    endTag(name) {
      isHidden = false;
      if (BLOCK_ELEMENT.test(name)) words.breakLine();
      if (name !== "a" || !target) return;
      words.write(` ( ${target} )`);
      target = undefined;
    },
    text(piece) {
      if (!isHidden) words.write(piece);
    },
  });
}

/** Returns the URLs of a plain text, without the punctuation that follows them. */
export function linksInText(text: string): string[] {
  return [...text.matchAll(URL_IN_TEXT)].map(([url]) => {
    const marks = url.includes("(") ? CLOSING_MARKS.replace(")", "") : CLOSING_MARKS;
    let end = url.length;
    while (marks.includes(url[end - 1]!)) end--;
    return url.slice(0, end);
  });
}
