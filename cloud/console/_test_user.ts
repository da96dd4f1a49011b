/** Uses a page of the console as a person does, for tests. */
import { assertEquals } from "@std/assert";
import type { Page } from "../../_internal/testing/browser.ts";
import { CUT_OFF, LOW_CONTRAST } from "./_test_pages.ts";

/** A text that would make an element if a page took it for markup. */
export const MARKUP = "<b id=markup>";

export function find(selector: string): string {
  return `document.querySelector(${JSON.stringify(selector)})`;
}

export class User {
  constructor(readonly page: Page) {}

  /** Waits for a text, and checks that no user's text has become markup. */
  async sees(selector: string, text: RegExp): Promise<void> {
    const shown = `${find(selector)}?.textContent`;
    await this.page.waitFor(`${text}.test(${shown} ?? "\\0")`, 60_000).catch(async (error) => {
      throw new Error(`${error.message}, which is ${await this.page.evaluate(shown)}`);
    });
    assertEquals(await this.page.evaluate(find("#markup")), null);
  }

  /** Clicks, and agrees to any question. */
  async clicks(selector: string): Promise<void> {
    await this.page.waitFor(find(selector));
    await this.page.evaluate(`window.confirm = () => true; ${find(selector)}.click()`);
  }

  async fills(fields: Record<string, string>): Promise<void> {
    for (const [selector, text] of Object.entries(fields)) {
      await this.page.evaluate(`${find(selector)}.value = ${JSON.stringify(text)}`);
    }
  }

  /** Fills in fields by selector, and clicks what loads the next page. */
  async follows(selector: string, fields: Record<string, string> = {}): Promise<void> {
    await this.fills(fields);
    await this.page.evaluate("window.isOld = true");
    await this.clicks(selector);
    await this.page.waitFor(`!window.isOld && document.readyState === "complete"`);
    assertEquals(await this.page.evaluate(find("#markup")), null);
  }

  /** Clicks twice in one place with the mouse, and agrees to any question. */
  async doubleClicks(selector: string): Promise<void> {
    await this.page.waitFor(find(selector));
    const place = await this.page.evaluate(`{
      window.confirm = () => true;
      ${find(selector)}.scrollIntoView({ block: "center" });
      const { x, y, width, height } = ${find(selector)}.getBoundingClientRect();
      ({ x: x + width / 2, y: y + height / 2 });
    }`);
    for (const clickCount of [1, 2]) {
      for (const type of ["mousePressed", "mouseReleased"]) {
        await this.page.send("Input.dispatchMouseEvent", {
          type,
          button: "left",
          clickCount,
          ...place,
        });
      }
    }
  }

  /** Puts a file into a field. */
  async chooses(selector: string, name: string, text: string): Promise<void> {
    await this.page.evaluate(`{
      const chosen = new DataTransfer();
      chosen.items.add(new File([${JSON.stringify(text)}], ${JSON.stringify(name)}));
      ${find(selector)}.files = chosen.files;
    }`);
  }

  async types(text: string): Promise<void> {
    await this.page.send("Input.insertText", { text });
  }

  async presses(...keys: string[]): Promise<void> {
    for (const key of keys) await this.page.press(key);
  }

  /** Checks the page on a phone and on a desktop. */
  async findsItTidy(): Promise<void> {
    for (const width of [390, 1360]) {
      await this.page.resize(width, 850);
      const problems = [await this.page.evaluate(CUT_OFF), await this.page.evaluate(LOW_CONTRAST)];
      assertEquals(problems, [[], []]);
    }
  }
}
