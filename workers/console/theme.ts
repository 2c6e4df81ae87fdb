/** The colour theme. It follows the system unless the user chooses light or dark. */
import { effect, signal } from "@preact/signals";

type Theme = "system" | "light" | "dark";
const KEY = "mpreg-theme";
const ORDER: readonly Theme[] = ["system", "light", "dark"];

export const theme = signal<Theme>(ORDER.find((name) => name === localStorage.getItem(KEY)) ?? "system");

export function nextTheme(): void {
  theme.value = ORDER[(ORDER.indexOf(theme.value) + 1) % ORDER.length] ?? "system";
}

effect(() => {
  document.documentElement.dataset.theme = theme.value;
  localStorage.setItem(KEY, theme.value);
});

const darkQuery = matchMedia("(prefers-color-scheme: dark)");
/** Tracks the system's dark mode, so that charts can redraw their canvas. CSS follows it automatically. */
export const isSystemDark = signal<boolean>(darkQuery.matches);
darkQuery.addEventListener("change", ({ matches }) => {
  isSystemDark.value = matches;
});
