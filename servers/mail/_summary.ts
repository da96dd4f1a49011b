/** The facts about a message that lists and searches need, worked out once. */
import { Buffer } from "node:buffer";
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { readHtml } from "./_html.ts";
import { WordWriter } from "./_long_text.ts";
import { type Entry, type Envelope, type Mail, MailHeader, sortFiles } from "./_mail.ts";
import type { Field } from "./_mime.ts";
import { PRODUCTS } from "./products/products.ts";

/** It grows when the same message gives another digest. Stored digests are then made anew. */
export const DIGEST_REVISION = 2;

const SNIPPET_LENGTH = 200;
const LINK_TARGET = / \( \S+ \)/g;
const LISTED_FIELD = /^(?:from|to|cc|bcc|reply-to|subject|message-id|return-path)$/i;

/** A summary as it is stored. */
export interface SummaryRecord {
  /** Missing in revision 1. */
  readonly revision?: number;
  readonly envelope: Envelope;
  /** The header fields with the addresses, the subject and the ID. */
  readonly fields: readonly Field[];
  /** The beginning of the text, on one line. */
  readonly snippet: string;
  readonly attachmentCount: number;
  readonly inlineCount: number;
}

/** A stored message without its body. */
export class Summary extends MailHeader {
  readonly snippet: string;
  readonly attachmentCount: number;
  readonly inlineCount: number;
  readonly #readSearchText: () => Uint8Array;
  #searchText: Buffer | undefined;

  constructor(entry: Entry, record: SummaryRecord, readSearchText: () => Uint8Array) {
    super(entry, record.envelope, record.fields);
    this.snippet = record.snippet;
    this.attachmentCount = record.attachmentCount;
    this.inlineCount = record.inlineCount;
    this.#readSearchText = readSearchText;
  }

  /** Tells whether its addresses, subject, text or file names have some words in lower case. */
  mentions(words: string): boolean {
    if (this.#searchText === undefined) {
      const { buffer, byteOffset, length } = this.#readSearchText();
      this.#searchText = Buffer.from(buffer, byteOffset, length);
    }
    return this.#searchText.includes(words);
  }
}

/** The results of reading a message once. */
export interface Digest {
  readonly record: SummaryRecord;
  /** What {@linkcode Summary.mentions} searches: UTF-8 in lower case, with single spaces. */
  readonly searchText: Uint8Array;
}

/** Reads a message piece by piece, and lets other clients have their turns. */
export async function digestOf(mail: Mail): Promise<Digest> {
  const searchText = new ByteWriter();
  const words = new WordWriter();
  const addToSearch = (text: string): void => {
    words.write(text);
    searchText.append(Buffer.from(words.take().toLowerCase()));
  };

  const startWords = new WordWriter();
  let start = "";
  addToSearch(`${mail.addressLine("from", "to", "cc", "bcc", "reply-to")} ${mail.subject} `);
  const text = mail.htmlPart ? readHtml(mail.html()) : mail.text(PRODUCTS.mailpit.textSeparator);
  for (const piece of text) {
    addToSearch(piece);
    if (start.length <= SNIPPET_LENGTH) {
      startWords.write(mail.htmlPart ? piece.replace(LINK_TARGET, "") : piece);
      start += startWords.take();
    }
    await turnIfDue();
  }
  for (const { filename } of mail.files) addToSearch(` ${filename}`);

  const { attachments, inline } = sortFiles(mail);
  const record = {
    revision: DIGEST_REVISION,
    envelope: mail.envelope,
    fields: mail.root.fields.filter(([name]) => LISTED_FIELD.test(name)),
    snippet: start.length > SNIPPET_LENGTH ? `${start.slice(0, SNIPPET_LENGTH)}...` : start,
    attachmentCount: attachments.length,
    inlineCount: inline.length,
  };
  return { record, searchText: searchText.view() };
}
