/** A console user in a browser, with the checks that apply to every page. */
import axe from "axe-core";
import type { Browser, Page } from "playwright-core";
import { expect } from "vitest";

const PHONE = { width: 390, height: 844 };
const DESK = { width: 1_280, height: 800 };

/** Runs in the page. It is a string because tests are compiled without the types of the DOM. */
const LAYOUT_FAULTS = `(() => {
  const all = (selector) => [...document.querySelectorAll(selector)];
  const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top + 2 < b.bottom && b.top + 2 < a.bottom;
  const labels = all(".names text, .legend li, .planet .hint");
  const explained = all(".legend path").map((line) => line.classList.value);
  return [
    ...labels
      .filter((a) => labels.some((b) => a !== b && overlap(a.getBoundingClientRect(), b.getBoundingClientRect())))
      .map((label) => "overlapping label: " + label.textContent),
    ...all(".scroll")
      .filter((frame) => frame.scrollWidth > frame.clientWidth + 1 && !frame.parentNode.innerText.includes("Scroll"))
      .map((frame) => "table cut off without a hint: " + frame.firstChild.ariaLabel),
    ...all(".roads path, .near line, .flows path")
      .filter((line) => !explained.includes(line.classList.value))
      .map((line) => "line missing from the legend: " + line.classList.value),
  ];
})()`;

interface Report {
  readonly violations: readonly { readonly id: string; readonly nodes: readonly { readonly html: string }[] }[];
}

export class Visitor {
  readonly page: Page;
  /** Origins that the browser has asked, and what went wrong on the page. */
  readonly origins = new Set<string>();
  readonly errors: string[] = [];
  readonly url: string;

  private constructor(page: Page, url: string) {
    this.page = page;
    this.url = url;
    page.on("request", (request) => this.origins.add(new URL(request.url()).origin));
    page.on("pageerror", (error) => this.errors.push(String(error)));
  }

  static async arrive(browser: Browser, url: string): Promise<Visitor> {
    // Bypass the Content-Security-Policy, which would block the injected axe script.
    const context = await browser.newContext({ viewport: DESK, bypassCSP: true });
    return new Visitor(await context.newPage(), url);
  }

  /** Opens a view by its URL. */
  async open(view: string, token?: string): Promise<void> {
    await this.page.goto(`${this.url}/console/${view}${token === undefined ? "" : `#token=${token}`}`);
  }

  sees(text: string | RegExp, withinMs = 40_000): Promise<void> {
    const found = this.page.getByRole("main").getByText(text).filter({ visible: true }).first();
    return found.waitFor({ timeout: withinMs });
  }

  /** Checks accessibility in both themes, and that the page fits a phone's width. */
  async findsItGood(): Promise<void> {
    await this.page.setViewportSize(PHONE);
    // Components that measure their own size need a moment to adapt.
    const width = () => this.page.evaluate("document.documentElement.scrollWidth");
    await expect.poll(width, { message: `width of ${this.page.url()} on a phone`, timeout: 20_000 }).toBe(PHONE.width);
    const layoutFaults = () => this.page.evaluate(LAYOUT_FAULTS);
    await expect.poll(layoutFaults, { message: this.page.url(), timeout: 20_000 }).toEqual([]);
    for (const colorScheme of ["light", "dark"] as const) {
      await this.page.emulateMedia({ colorScheme });
      expect(await this.#faults(), `of ${this.page.url()}, ${colorScheme}`).toEqual([]);
    }
    await this.page.setViewportSize(DESK);
  }

  async #faults(): Promise<string[]> {
    if (!(await this.page.evaluate("'axe' in window"))) await this.page.evaluate(axe.source);
    const { violations } = await this.page.evaluate<Report>("axe.run({ resultTypes: ['violations'] })");
    return violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`));
  }

  async leave(): Promise<void> {
    await this.page.context().close();
  }
}
