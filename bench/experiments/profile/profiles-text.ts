import type { Profile } from '../../../results/profile.js';
import { profileSection } from '../../../results/text/profile-section.js';
import { sectionMarkdown } from '../../report/run-markdown.js';
import { sectionLines } from '../../report/terminal/console-report.js';

/** Lays out profiles for the terminal or for a pull request. */
export function profilesText(
  profiles: readonly Profile[],
  { markdown }: { markdown?: boolean | undefined },
): string {
  return profiles
    .map(profileSection)
    .flatMap((section) => (markdown ? sectionMarkdown(section) : sectionLines(section).join('\n')))
    .join('\n\n');
}
