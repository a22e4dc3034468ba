package example;

import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.stereotype.Component;

/** A bean that uses the scheduler. Spring then creates the scheduler before the Curator client, and closes it later. */
@Component
@ConditionalOnProperty("reminders")
record Reminders(TaskScheduler scheduler) {}
