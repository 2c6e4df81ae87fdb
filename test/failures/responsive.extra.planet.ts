/** The statements of docs/guides/FAILURES.md for quiet isolates, with the profile `responsive`. Its hubs take longer to simulate. */
process.env.FAILURES_PROFILE = "responsive";
await import("./quiet-isolates.long.isolated.test.ts");

export {};
