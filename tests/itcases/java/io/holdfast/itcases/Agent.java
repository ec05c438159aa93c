package io.holdfast.itcases;

import org.apache.flink.shaded.asm9.org.objectweb.asm.ClassReader;
import org.apache.flink.shaded.asm9.org.objectweb.asm.ClassVisitor;
import org.apache.flink.shaded.asm9.org.objectweb.asm.ClassWriter;
import org.apache.flink.shaded.asm9.org.objectweb.asm.MethodVisitor;
import org.apache.flink.shaded.asm9.org.objectweb.asm.Opcodes;

import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.security.ProtectionDomain;
import java.util.List;
import java.util.function.Consumer;

/** A Java agent that inserts the calls of {@link Clusters} into Flink, and the call of {@code ReadBack} into the plugin. */
public final class Agent implements ClassFileTransformer {
    private static final String MINI_CLUSTER = "org/apache/flink/runtime/minicluster/MiniCluster";
    private static final String HANDLES = "io/holdfast/flink/CheckpointHandles";
    private static final String CLUSTERS = "io/holdfast/itcases/Clusters";
    private static final String CONFIGURATION = "Lorg/apache/flink/configuration/Configuration;";
    private static final String CHECKPOINT = "Lorg/apache/flink/runtime/checkpoint/CompletedCheckpoint;";
    private static final String JOB = "Lio/holdfast/flink/JobState;";

    private static final List<Hook> HOOKS = List.of(
            new Hook(MINI_CLUSTER + "Configuration", "generateConfiguration(", Hook.AT_START, code -> {
                code.visitVarInsn(Opcodes.ALOAD, 1);
                code.visitMethodInsn(Opcodes.INVOKESTATIC, CLUSTERS, "configure", "(" + CONFIGURATION + ")" + CONFIGURATION, false);
                code.visitVarInsn(Opcodes.ASTORE, 1);
            }),
            new Hook(MINI_CLUSTER, "createHighAvailabilityServices(", Opcodes.ARETURN, code -> {
                code.visitInsn(Opcodes.DUP);
                code.visitMethodInsn(Opcodes.INVOKESTATIC, CLUSTERS, "started", "(Ljava/lang/Object;)V", false);
            }),
            new Hook(HANDLES, "commit(" + CHECKPOINT + ")J", Opcodes.LRETURN, code -> {
                code.visitVarInsn(Opcodes.ALOAD, 0);
                code.visitFieldInsn(Opcodes.GETFIELD, HANDLES, "job", JOB);
                code.visitVarInsn(Opcodes.ALOAD, 1);
                code.visitMethodInsn(Opcodes.INVOKESTATIC, "io/holdfast/flink/ReadBack", "committed", "(" + JOB + CHECKPOINT + ")V", false);
            }));

    public static void premain(String arguments, Instrumentation instrumentation) {
        instrumentation.addTransformer(new Agent());
    }

    @Override
    public byte[] transform(ClassLoader loader, String name, Class<?> old, ProtectionDomain domain, byte[] bytes) {
        for (Hook hook : HOOKS) {
            if (hook.owner.equals(name)) {
                return hook.applyTo(bytes);
            }
        }
        return null;
    }

    /** Code to insert into one method, at its start or before each instruction with an opcode. */
    private static final class Hook {
        static final int AT_START = -1;

        final String owner;
        private final String signaturePrefix;
        private final int position;
        private final Consumer<MethodVisitor> code;

        Hook(String owner, String signaturePrefix, int position, Consumer<MethodVisitor> code) {
            this.owner = owner;
            this.signaturePrefix = signaturePrefix;
            this.position = position;
            this.code = code;
        }

        byte[] applyTo(byte[] bytes) {
            ClassWriter writer = new ClassWriter(ClassWriter.COMPUTE_MAXS);
            new ClassReader(bytes).accept(new ClassVisitor(Opcodes.ASM9, writer) {
                @Override
                public MethodVisitor visitMethod(int access, String name, String descriptor, String signature, String[] exceptions) {
                    MethodVisitor next = super.visitMethod(access, name, descriptor, signature, exceptions);
                    return (name + descriptor).startsWith(signaturePrefix) ? inserting(next) : next;
                }
            }, 0);
            return writer.toByteArray();
        }

        private MethodVisitor inserting(MethodVisitor next) {
            return new MethodVisitor(Opcodes.ASM9, next) {
                @Override
                public void visitCode() {
                    super.visitCode();
                    if (position == AT_START) {
                        code.accept(next);
                    }
                }

                @Override
                public void visitInsn(int opcode) {
                    if (position == opcode) {
                        code.accept(next);
                    }
                    super.visitInsn(opcode);
                }
            };
        }
    }
}
