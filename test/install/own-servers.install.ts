import { expect, inject, test } from "vitest";
import { INTERNET_PROGRAMS } from "../interop/internet.ts";
import { describeWith } from "../interop/programs.ts";
import { followGuide } from "./own-servers/guide.ts";

describeWith(
  [...INTERNET_PROGRAMS, "caddy", "gunicorn", "django-admin", "useradd"],
  "the guide for own servers",
  () => {
    test.runIf(process.getuid?.() === 0)(
      "five commands set up three servers, and no change fails a request",
      async () => {
        const [setUp, ...jobs] = await followGuide(inject("sources").tarball, process.execPath, false);
        expect(setUp?.commands).toBe(5);
        expect(jobs.map(({ commands }) => commands)).toEqual([1, 2, 2, 2, 1]);
        expect(jobs.filter(({ requests, failed }) => requests === 0 || failed > 0)).toEqual([]);
      },
    );
  },
);
