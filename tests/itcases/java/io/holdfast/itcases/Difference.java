package io.holdfast.itcases;

import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Compares two object graphs field by field. It does not rely on the equals methods of Flink's state handles, which omit fields. Transient
 * fields are left out, because no HA service stores them.
 */
public final class Difference {
    /** The pairs under comparison, to end cycles. */
    private final Map<Object, Object> open = new IdentityHashMap<>();

    private Difference() {}

    /** The path and values of the first difference in the fields of this class and its superclasses, or null. */
    public static <T> String inFields(Class<T> type, T expected, T actual) throws IllegalAccessException {
        return new Difference().fields(type, expected, actual);
    }

    private String values(Object expected, Object actual) throws IllegalAccessException {
        if (expected == actual || actual != null && open.get(expected) == actual) {
            return null;
        }
        if (expected == null || actual == null) {
            return describe(expected, actual);
        }
        if (expected.getClass() != actual.getClass()) {
            return describe(expected.getClass(), actual.getClass());
        }
        open.put(expected, actual);
        try {
            return contents(expected, actual);
        } finally {
            open.remove(expected);
        }
    }

    private String contents(Object expected, Object actual) throws IllegalAccessException {
        Class<?> type = expected.getClass();
        if (type.isArray()) {
            return type.getComponentType().isPrimitive() && Objects.deepEquals(expected, actual) ? null : lists(elements(expected), elements(actual));
        }
        if (expected instanceof Map) {
            return maps((Map<?, ?>) expected, (Map<?, ?>) actual);
        }
        if (expected instanceof Set) {
            return sets((Set<?>) expected, (Set<?>) actual);
        }
        if (expected instanceof Collection) {
            return lists(new ArrayList<>((Collection<?>) expected), new ArrayList<>((Collection<?>) actual));
        }
        if (expected instanceof Enum || type.getName().startsWith("java.")) {
            return expected.equals(actual) ? null : describe(expected, actual);
        }
        return fields(type, expected, actual);
    }

    private String fields(Class<?> type, Object expected, Object actual) throws IllegalAccessException {
        for (Class<?> each = type; each != Object.class; each = each.getSuperclass()) {
            for (Field field : each.getDeclaredFields()) {
                if ((field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0) {
                    field.setAccessible(true);
                    String found = values(field.get(expected), field.get(actual));
                    if (found != null) {
                        return "." + field.getName() + found;
                    }
                }
            }
        }
        return null;
    }

    private String maps(Map<?, ?> expected, Map<?, ?> actual) throws IllegalAccessException {
        String keys = sets(expected.keySet(), actual.keySet());
        if (keys != null) {
            return ".keys" + keys;
        }
        for (Map.Entry<?, ?> entry : expected.entrySet()) {
            String found = values(entry.getValue(), actual.get(entry.getKey()));
            if (found != null) {
                return "[" + entry.getKey() + "]" + found;
            }
        }
        return null;
    }

    private String sets(Set<?> expected, Set<?> actual) throws IllegalAccessException {
        List<?> unmatched = new ArrayList<>(actual);
        for (Object element : expected) {
            int at = 0;
            while (at < unmatched.size() && values(element, unmatched.get(at)) != null) {
                at++;
            }
            if (at == unmatched.size()) {
                return describe(element, "no such element");
            }
            unmatched.remove(at);
        }
        return unmatched.isEmpty() ? null : describe("no such element", unmatched.get(0));
    }

    private String lists(List<?> expected, List<?> actual) throws IllegalAccessException {
        if (expected.size() != actual.size()) {
            return ".size" + describe(expected.size(), actual.size());
        }
        for (int at = 0; at < expected.size(); at++) {
            String found = values(expected.get(at), actual.get(at));
            if (found != null) {
                return "[" + at + "]" + found;
            }
        }
        return null;
    }

    private static List<?> elements(Object array) {
        List<Object> elements = new ArrayList<>();
        for (int at = 0; at < Array.getLength(array); at++) {
            elements.add(Array.get(array, at));
        }
        return elements;
    }

    private static String describe(Object expected, Object actual) {
        return ": expected " + expected + ", read " + actual;
    }
}
