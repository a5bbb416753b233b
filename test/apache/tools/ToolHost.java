import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import org.apache.kafka.common.utils.Exit;

/**
 * Runs Apache Kafka's tools one after another in one Java machine, which spares the start of one for each: a line of base64 words, the class, its
 * stdin and its arguments, in; a line with the exit code out, once the files `stdout` and `stderr` of the folder in `args[0]` hold what it printed.
 */
public final class ToolHost {
    private static final class Exited extends RuntimeException {
        Exited() {
            super(null, null, false, false);
        }
    }

    /** The code of the first exit: some tools exit within a try block, and take it for a failure that it is no exit. */
    private static int exitCode = -1;

    /** What the tool wants done when its Java machine ends: the console producer sends its last records only then. */
    private static final List<Runnable> atExit = new ArrayList<>();

    /** Goes where it is told at the moment: libraries keep the stream that they found when they were loaded. */
    private static final class Switched extends OutputStream {
        private final ByteArrayOutputStream kept = new ByteArrayOutputStream();

        @Override
        public synchronized void write(int value) {
            kept.write(value);
        }

        @Override
        public synchronized void write(byte[] bytes, int offset, int length) {
            kept.write(bytes, offset, length);
        }

        synchronized void moveTo(Path file) throws IOException {
            Files.write(file, kept.toByteArray());
            kept.reset();
        }
    }

    public static void main(String[] args) throws Exception {
        PrintStream answers = System.out;
        Switched out = new Switched();
        Switched err = new Switched();
        System.setOut(new PrintStream(out, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(err, true, StandardCharsets.UTF_8));
        Exit.setExitProcedure((code, message) -> {
            if (exitCode < 0) exitCode = code;
            throw new Exited();
        });
        Exit.setShutdownHookAdder((name, hook) -> atExit.add(hook));
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in));
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            String[] words = Arrays.stream(line.split(" ", -1)).map(ToolHost::decode).toArray(String[]::new);
            System.setIn(new ByteArrayInputStream(words[1].getBytes(StandardCharsets.UTF_8)));
            int code = run(words[0], Arrays.copyOfRange(words, 2, words.length));
            atExit.forEach(Runnable::run);
            atExit.clear();
            System.out.flush();
            out.moveTo(Path.of(args[0], "stdout"));
            err.moveTo(Path.of(args[0], "stderr"));
            answers.println(code);
            answers.flush();
        }
    }

    private static String decode(String word) {
        return new String(Base64.getDecoder().decode(word), StandardCharsets.UTF_8);
    }

    private static int run(String className, String[] args) throws Exception {
        exitCode = -1;
        try {
            Class.forName(className).getMethod("main", String[].class).invoke(null, (Object) args);
        } catch (InvocationTargetException error) {
            if (exitCode < 0) {
                error.getCause().printStackTrace();
                return 1;
            }
        }
        return Math.max(exitCode, 0);
    }
}
